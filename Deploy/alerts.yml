groups:
  - name: broker
    rules:
      - alert: BrokerDown
        expr: up{job="broker"} == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} does not answer."}
      - alert: NoActiveController
        expr: sum(kafka_controller_kafkacontroller_activecontrollercount) != 1
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $value }} controllers are active; there must be one."}
      - alert: OfflinePartitions
        expr: max(kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $value }} partitions have no leader and cannot be used."}
      - alert: OfflineLogs
        expr: broker_offline_logs > 0
        labels: {severity: critical}
        annotations: {summary: "{{ $value }} logs of {{ $labels.instance }} failed: look at its disk and its log."}
      - alert: UnderReplicatedPartitions
        expr: kafka_server_replicamanager_underreplicatedpartitions > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} partitions led by {{ $labels.instance }} lack replicas in sync."}
      - alert: UnderMinISRPartitions
        expr: kafka_server_replicamanager_underminisrpartitioncount > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $value }} partitions of {{ $labels.instance }} refuse producers with acks=all."}
      - alert: ReplicasFlap
        expr: changes(kafka_server_replicamanager_isrshrinks_total[30m]) > 10
        labels: {severity: warning}
        annotations: {summary: "Followers of {{ $labels.instance }} fall out of sync again and again: look at the network and their disks."}
      - alert: FollowerFallsBehind
        expr: broker_follower_lag > 100000 and deriv(broker_follower_lag[10m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Broker {{ $labels.follower }} copies more slowly than {{ $labels.instance }} is written to; is a throttle too low?"}
      - alert: GroupFarBehind
        # The end of a transaction takes an offset, which nobody reads.
        expr: max by (group, topic) (broker_group_lag_seconds and broker_group_lag > 1) > 900
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Group {{ $labels.group }} has not read records of {{ $labels.topic }} that are {{ $value | humanizeDuration }} old."}
      - alert: MetricsOmitted
        expr: broker_metrics_omitted > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "No alert sees {{ $value }} {{ $labels.of }} of {{ $labels.instance }}: raise metrics.max.topics and metrics.max.partitions."}
      - alert: DiskNearlyFull
        expr: broker_log_directory_usable_bytes / broker_log_directory_total_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The log directory of {{ $labels.instance }} is nearly full; a full one ends every produce."}
      - alert: DiskFullWithinADay
        expr: predict_linear(broker_log_directory_usable_bytes[6h], 86400) < 0
        for: 30m
        labels: {severity: warning}
        annotations: {summary: "The log directory of {{ $labels.instance }} will be full within a day."}
      - alert: RequestsFail
        expr: >-
          sum by (instance, topic) (rate(kafka_server_brokertopicmetrics_failedproducerequests_total{topic=""}[5m])
          + rate(kafka_server_brokertopicmetrics_failedfetchrequests_total{topic=""}[5m])) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} fails requests through its own fault."}
      - alert: SlowProduce
        expr: >-
          histogram_quantile(0.99, sum by (instance, le)
          (rate(kafka_network_requestmetrics_totaltimems_bucket{request="Produce"}[5m]))) > 500
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "One produce in a hundred takes more than 500 ms on {{ $labels.instance }}."}
      - alert: FewDescriptorsLeft
        expr: process_open_fds / process_max_fds > 0.8
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has few file descriptors left; raise LimitNOFILE."}
      - alert: RoutingStands
        expr: >-
          kafka_server_replicamanager_unroutedrecords > 0 and resets(kafka_server_replicamanager_unroutedrecords[5m]) == 0
        for: 10m
        labels: {severity: critical}
        annotations: {summary: "Acknowledged records on {{ $labels.instance }} do not reach their partitions; see its log."}
      - alert: CertificateExpires
        expr: broker_certificate_remaining_seconds < 7 * 86400
        labels: {severity: warning}
        annotations: {summary: "A certificate of {{ $labels.listener }} on {{ $labels.instance }} expires within a week, or has."}
