# Three brokers that are each other's controllers, and survive the loss of one. Make the cluster's id once, and never change it:
#
#   kubectl create configmap broker --from-literal=cluster-id=$(uuidgen)
#   kubectl apply -f kubernetes.yaml
#
# Clients in the cluster find them at broker:9092. There are three for good: a fourth pod would be no voter, and does not start.
apiVersion: v1
kind: Service
metadata: {name: broker, labels: {app: broker}}
spec:
  clusterIP: None
  # They must find each other before any is ready.
  publishNotReadyAddresses: true
  selector: {app: broker}
  ports: [{name: kafka, port: 9092}, {name: controller, port: 9093}, {name: http, port: 9644}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: broker}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: broker}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: broker}
spec:
  serviceName: broker
  replicas: 3
  podManagementPolicy: Parallel
  # The next pod hands its partitions to one whose new address the DNS may keep from others for 30 s.
  minReadySeconds: 35
  selector: {matchLabels: {app: broker}}
  template:
    metadata: {labels: {app: broker}}
    spec:
      # Others lead before it goes, and its logs are flushed.
      terminationGracePeriodSeconds: 120
      securityContext: {runAsNonRoot: true, runAsUser: 10001, fsGroup: 10001}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: broker}}}
      containers:
        - name: broker
          image: broker
          env:
            - {name: CLUSTER_ID, valueFrom: {configMapKeyRef: {name: broker, key: cluster-id}}}
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            # Kubernetes 1.28 and later.
            - {name: KAFKA_NODE_ID, valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}}
            - {name: KAFKA_PROCESS_ROLES, value: "broker,controller"}
            - {name: KAFKA_LISTENERS, value: "PLAINTEXT://:9092,CONTROLLER://:9093"}
            - {name: KAFKA_ADVERTISED_LISTENERS, value: "PLAINTEXT://$(POD).broker.$(NAMESPACE).svc:9092"}
            - {name: KAFKA_CONTROLLER_LISTENER_NAMES, value: CONTROLLER}
            - {name: KAFKA_CONTROLLER_QUORUM_VOTERS, value: "0@broker-0.broker:9093,1@broker-1.broker:9093,2@broker-2.broker:9093"}
            - {name: KAFKA_DEFAULT_REPLICATION_FACTOR, value: "3"}
            - {name: KAFKA_MIN_INSYNC_REPLICAS, value: "2"}
          ports: [{containerPort: 9092}, {containerPort: 9093}, {containerPort: 9644}]
          startupProbe: {httpGet: {path: /startupz, port: 9644}, periodSeconds: 2, failureThreshold: 1800}
          livenessProbe: {httpGet: {path: /livez, port: 9644}, periodSeconds: 10, timeoutSeconds: 2}
          readinessProbe: {httpGet: {path: /readyz, port: 9644}, periodSeconds: 5}
          volumeMounts: [{name: data, mountPath: /var/lib/broker}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}
