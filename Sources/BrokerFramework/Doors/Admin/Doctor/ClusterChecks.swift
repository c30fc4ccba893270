internal import BrokerModel

/// Judges what nodes are to one another.
enum ClusterChecks {
    /// - Parameters:
    ///   - nodeID: this node's, as configured.
    ///   - isRunning: whether a broker has this node's log directory; nil if that is not known.
    static func findings(_ facts: ClusterFacts, nodeID: NodeID, isRunning: Bool?) -> [Finding] {
        ([quorum(facts, nodeID, isRunning)] + brokers(facts, nodeID, isRunning) + [clock(facts)]).compactMap(\.self)
    }

    private static func quorum(_ facts: ClusterFacts, _ nodeID: NodeID, _ isRunning: Bool?) -> Finding? {
        // A node that does not run yet is not missed.
        let others = facts.controllers.filter { isRunning != false || $0.id != nodeID }
        let silent = others.filter { $0.unreachable != nil }
        if silent.isEmpty, let absent = facts.absentVoters.first(where: { isRunning != false || $0 != nodeID }) {
            return .warn(
                "quorum", "The vote of node \(absent) is missing.",
                advice: "Start it; if it has a new directory, with controller.quorum.auto.join.enable=true.")
        }
        guard facts.controllers.count > 1 else { return nil }
        let (count, answering) = (facts.controllers.count, others.count - silent.count)
        let summary = "\(answering) of \(count) controllers answer."
        if answering > 1, facts.voterCount == 1 {
            return .warn(
                "quorum", "\(summary) Only one of them votes in this cluster.",
                advice:
                    "The others need controller.quorum.auto.join.enable=true. One that was formatted with --standalone is a cluster of its own: it joins with an empty directory."
            )
        }
        guard !silent.isEmpty else { return .ok("quorum", summary) }
        let who = silent.map { "\($0.address): \($0.unreachable ?? "")" }.joined(separator: "; ")
        guard answering > count / 2 else {
            return .fail(
                "quorum", "Only \(summary) \(who)",
                advice:
                    "Start more: without \(count / 2 + 1) of them no topic changes, and no leader is elected where one dies."
            )
        }
        return .warn(
            "quorum", "\(summary) \(who)", advice: "Start the others, or the next one to fail may stop the cluster."
        )
    }

    private static func brokers(_ facts: ClusterFacts, _ nodeID: NodeID, _ isRunning: Bool?) -> [Finding] {
        var findings: [Finding] = []
        if isRunning == false, let other = facts.brokers.first(where: { $0.id == nodeID }) {
            findings.append(
                .fail(
                    "cluster.id", "The cluster has a node \(nodeID) already, at \(other.address).",
                    advice: "Give this one another node.id: of two with the same, one is turned away."))
        }
        // Before a start they may wait for this very node.
        if isRunning != false, let topic = facts.offlineTopics.first {
            findings.append(
                .fail(
                    "cluster.leaders", "Partitions have no leader, such as one of \(topic).",
                    advice: "Start their brokers, with their volumes mounted. 'broker cluster describe' tells more."))
        }
        guard facts.brokers.count > 1 else { return findings }
        let silent = facts.brokers.filter { $0.unreachable != nil }
        // Then nobody is there to take those that have gone off the list.
        if !silent.isEmpty, facts.isLeaderless {
            return findings + [
                .fail(
                    "quorum", "No controller leads, and \(silent.count) brokers do not answer.",
                    advice: "Start the nodes that are gone: more than half of the controllers must run.")
            ]
        }
        for broker in silent {
            findings.append(
                .fail(
                    "cluster.brokers",
                    "Broker \(broker.id ?? -1) is told to clients as \(broker.address), which cannot be reached from here: \(broker.unreachable ?? "")",
                    advice: "Set advertised.listeners there to an address that every machine reaches."))
        }
        if silent.isEmpty {
            findings.append(.ok("cluster.brokers", "All \(facts.brokers.count) brokers answer from here."))
        }
        return findings
    }

    private static func clock(_ facts: ClusterFacts) -> Finding? {
        guard facts.voterCount.map({ $0 > 1 }) == true || facts.brokers.count > 1, let lead = facts.clockLead else {
            return nil
        }
        let distance = abs(lead)
        guard distance > 1_000 else { return .ok("cluster.clock", "The active controller has the same time.") }
        return .warn(
            "cluster.clock",
            "The active controller's clock is \(HumanUnits.duration(distance)) \(lead > 0 ? "ahead of" : "behind") this machine's.",
            advice: "Keep all clocks right, by chrony for example: records are stamped, and deleted, by them.")
    }
}
