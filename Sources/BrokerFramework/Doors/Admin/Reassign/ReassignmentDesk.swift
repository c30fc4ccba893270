internal import BrokerClient
internal import BrokerModel
internal import BrokerPluginAPI
internal import BrokerPrimitives

/// What the commands that move partitions do with a cluster.
struct ReassignmentDesk {
    let admin: AdminClient

    /// - Parameter brokers: nil for all that are there now and stay.
    /// - Parameter leaving: the brokers that it is about: what others have that are away stays with them. None to even out the load.
    func plan(
        topics: [String] = [], draining leaving: [NodeID] = [], brokers: [NodeID]? = nil, replicationFactor: Int? = nil
    ) async throws -> ReassignmentPlan {
        let balances = leaving.isEmpty
        // A partition on its way has its old replicas and its new ones; those count that it will keep.
        var targets: [TopicPartition: [NodeID]] = [:]
        for move in try await admin.listReassignments() {
            targets[move.partition] = move.replicas.filter { !move.removing.contains($0) }
        }
        var chosen: [TopicMetadata] = []
        for name in topics { chosen.append(try await admin.describeTopic(name)) }
        if topics.isEmpty { chosen = try await admin.listTopics(includingInternal: true) }
        // An intake goes where its topic's partitions are, whatever a plan says.
        if balances { chosen.removeAll { TopicName.isIntake($0.name) } }
        let live = try await admin.describeCluster().liveBrokers.filter { !leaving.contains($0.id) }
        try CommandFailure.check(brokers ?? [], among: live.map(\.id))
        let sizes = try await sizes()
        func mayMove(_ partition: PartitionMetadata) -> Bool {
            balances || partition.offlineReplicas.isEmpty || !Set(leaving).isDisjoint(with: partition.replicas)
        }
        let partitions = chosen.flatMap(\.namedPartitions).filter { mayMove($0.partition) }.map { name, partition in
            ReassignmentPlan.Partition(
                partition: name, replicas: targets[name] ?? partition.replicas,
                byteCount: sizes[name]?.values.max() ?? 0)
        }
        return try ReassignmentPlan(
            partitions, on: live.filter { brokers?.contains($0.id) ?? true }.map { .init(id: $0.id, rack: $0.rack) },
            replicationFactor: replicationFactor, balances: balances)
    }

    /// The bytes of each replica, by broker.
    func sizes(on brokers: [NodeID]? = nil) async throws -> [TopicPartition: [NodeID: Int64]] {
        var sizes: [TopicPartition: [NodeID: Int64]] = [:]
        for directory in try await admin.describeLogDirectories(of: brokers) {
            for replica in directory.replicas where !replica.isFuture {
                // No sum of them overflows, whatever a broker says.
                sizes[replica.partition, default: [:]][directory.broker] = min(max(replica.byteCount, 0), 1 << 44)
            }
        }
        return sizes
    }

    /// - Throws: the first refusal, if there is one; the others have begun.
    func apply(_ targets: [(partition: TopicPartition, replicas: [NodeID]?)]) async throws {
        guard !targets.isEmpty else { return }
        for result in try await admin.reassignPartitions(targets) { try result.get() }
    }

    /// A partition on its way.
    struct Move {
        var reassignment: PartitionReassignment
        var copiedByteCount: Int64
        var byteCount: Int64

        var row: [String?] {
            [
                "\(reassignment.partition)", reassignment.replicas.cell, reassignment.adding.cell,
                reassignment.removing.cell, HumanUnits.size(copiedByteCount), HumanUnits.size(byteCount),
            ]
        }

        var json: JSONValue {
            reassignment.partition.json.merged([
                "replicas": reassignment.replicas, "adding": reassignment.adding, "removing": reassignment.removing,
                "copiedBytes": copiedByteCount, "bytes": byteCount,
            ])
        }
    }

    func progress() async throws -> [Move] {
        let moves = try await admin.listReassignments()
        guard !moves.isEmpty else { return [] }
        let sizes = try await sizes()
        return moves.map { move in
            let (known, largest) = (sizes[move.partition] ?? [:], sizes[move.partition]?.values.max() ?? 0)
            return Move(
                reassignment: move, copiedByteCount: move.adding.reduce(0) { $0 + (known[$1] ?? 0) },
                byteCount: largest * Int64(move.adding.count))
        }
    }

    /// How long to wait for what does not get on.
    var patience: Duration { .milliseconds(admin.cluster.configuration.operationTimeoutMilliseconds) }

    /// Returns when none of the partitions is on its way any more; gives up when none that is left has a leader to copy from.
    ///
    /// - Parameter partitions: nil for all there are.
    func waitForTheEnd(of partitions: Set<TopicPartition>? = nil) async throws {
        var end = ContinuousClock.now + patience
        var shown = Progress()
        while true {
            let moves = try await progress().filter { partitions?.contains($0.reassignment.partition) ?? true }
            if moves.isEmpty { return Progress.clear() }
            let leaderless = Set(try await admin.findPartitions { $1.leader == nil })
            if moves.contains(where: { !leaderless.contains($0.reassignment.partition) }) {
                end = ContinuousClock.now + patience
            } else if ContinuousClock.now > end {
                Progress.clear()
                throw CommandFailure(
                    "\(moves[0].reassignment.partition) has no leader to copy from.", kind: .timedOut,
                    advice:
                        "Start a broker that has it. Or give up its records: delete the topic, or set unclean.leader.election.enable=true for it."
                )
            }
            let copied = moves.reduce(0) { $0 + $1.copiedByteCount }
            let total = moves.reduce(0) { $0 + $1.byteCount }
            shown.report("\(moves.count) on the way, \(HumanUnits.size(copied)) of \(HumanUnits.size(total)) copied …")
            try await Task.sleep(for: .milliseconds(200))
        }
    }

    /// Returns when the partitions have these replicas. A move also ends when it is cancelled.
    func waitForArrival(at targets: [(partition: TopicPartition, replicas: [NodeID]?)]) async throws {
        var wanted = Dictionary(targets.map { ($0.partition, $0.replicas) }) { $1 }.compactMapValues(\.self)
        // An intake goes where its topic's partitions are.
        wanted = wanted.filter { !TopicName.isIntake($0.key.topic) }
        _ = try await waitForTheEnd(of: Set(targets.map(\.partition))) { name, partition in
            wanted[name].map { Set($0) != Set(partition.replicas) } ?? false
        }
    }

    /// Also throws if one of them `isMisplaced` then; answers the others that are.
    func waitForTheEnd(of moving: Set<TopicPartition>, isMisplaced: (TopicPartition, PartitionMetadata) -> Bool)
        async throws -> Set<TopicPartition>
    {
        // Brokers hear of a move's beginning, and of its end, a little later than the controller.
        var deadline: ContinuousClock.Instant?
        while true {
            try await waitForTheEnd(of: moving)
            let misplaced = Set(try await admin.findPartitions(where: isMisplaced))
            guard let stayed = misplaced.intersection(moving).min() else { return misplaced }
            let end = deadline ?? ContinuousClock.now + patience
            deadline = end
            guard ContinuousClock.now < end else {
                throw CommandFailure(
                    "\(stayed) is not where it was to go.", advice: "Its move may have been cancelled: run this again.")
            }
            try await Task.sleep(for: .milliseconds(200))
        }
    }

    static func show(_ plan: ReassignmentPlan, _ output: OutputFormat) {
        let changes = plan.changes.map {
            $0.partition.json.merged(["before": $0.before, "after": $0.after, "bytesToCopy": $0.copiedByteCount])
        }
        let json: JSONValue = ["changes": changes, "bytesToCopy": plan.copiedByteCount]
        output.write(json: [json]) { out in
            guard !plan.changes.isEmpty else { return out.line("Everything is where it should be.") }
            out.table(plan.changes, ["PARTITION", "NOW", "THEN", "TO COPY"]) { change in
                ["\(change.partition)", change.before.text, change.after.text, HumanUnits.size(change.copiedByteCount)]
            }
            out.line(
                "\(HumanUnits.count(plan.changes.count, "partition")) to change; "
                    + "\(HumanUnits.size(plan.copiedByteCount)) to copy.")
        }
    }
}
