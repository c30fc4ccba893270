internal import BrokerMetadata

/// Judges a configuration: what it says wrongly, and what it says that is seldom meant.
enum ConfigurationChecks {
    /// - Parameter rehearsal: throws what a start would.
    static func findings(_ config: BrokerConfig, rehearsal: () throws -> Void = {}) -> [Finding] {
        let stops = "The broker does not start until it is mended."
        var findings = config.remarks.map { remark -> Finding in
            let check = "config.\(remark.subject.rawValue)"
            if remark.isProblem { return .fail(check, remark.text, advice: stops) }
            return .warn(check, remark.text, advice: advice(on: remark.subject))
        }
        findings += config.warnings(exceptOf: config.listenerNames).map {
            Finding.warn("config.listener", $0, advice: "See that the listener is protected as was meant.")
        }
        if !findings.contains(where: { $0.verdict == .fail }) {
            do { try rehearsal() } catch { findings.append(.fail("config.start", "\(error)", advice: stops)) }
        }
        if findings.isEmpty { findings.append(.ok("config", "All keys that are set are known and valid.")) }
        return findings + risks(config)
    }

    private static func advice(on subject: BrokerConfig.Remark.Subject) -> String {
        switch subject {
        case .name: "Write today's name."
        case .unknown, .value: "Correct or remove it."
        case .inert: "Remove it, or do not count on it."
        }
    }

    private static func risks(_ config: BrokerConfig) -> [Finding] {
        var findings: [Finding] = []
        func risk(_ isThere: Bool, _ summary: String, _ advice: String) {
            if isThere { findings.append(.warn("config.risk", summary, advice: advice)) }
        }
        let topic = TopicConfig(topic: "", image: MetadataImage(), config: config)
        let largest = Int64(topic.maxMessageBytes)
        risk(
            largest > config.long("socket.request.max.bytes"),
            "message.max.bytes (\(largest)) is above socket.request.max.bytes "
                + "(\(config.long("socket.request.max.bytes"))).",
            "A request as large as the largest batch closes the connection; raise socket.request.max.bytes.")
        risk(
            topic.retentionMilliseconds < 0 && topic.retentionBytes < 0,
            "Neither time nor size limits the logs (log.retention.ms and log.retention.bytes are -1).",
            "Set one of them, or watch the disk: nothing is ever deleted.")
        let (kept, segment) = (topic.retentionBytes, Int64(topic.segmentBytes))
        risk(
            kept >= 0 && kept < segment,
            "log.retention.bytes (\(kept)) is below log.segment.bytes (\(segment)).",
            "Only whole segments are deleted, so partitions grow to about a segment more; make the segments smaller.")
        let (minimum, replicas) = (topic.minInSyncReplicas, config.int("default.replication.factor"))
        risk(
            minimum > replicas,
            "min.insync.replicas (\(minimum)) is above default.replication.factor (\(replicas)).",
            "New topics take records with fewer copies than that, and none while a replica is away; lower the one or raise the other."
        )
        risk(
            topic.flushMessages == 1,
            "log.flush.interval.messages is 1: every produce waits for the disk.",
            "Keep it if records must survive a power failure of this one machine; otherwise leave it unset.")
        risk(
            config.values["log.dirs"] == nil && config.values["log.dir"] == nil,
            "log.dirs is not set, so the records are kept in \(config.logDirectories[0]).",
            "Systems clean /tmp when they start; set log.dirs or use --data.")
        return findings
    }
}
