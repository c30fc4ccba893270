internal import BrokerCommitLog
internal import BrokerModel
internal import BrokerPluginAPI
internal import BrokerWire
internal import BrokerWorld

/// What cleaning would take away now.
extension Cleaner {
    typealias PolicyPlan = PlanCleanupResponse.PolicyPlan

    private static var sampleLimit: Int { 10 }
    /// Clients wait for half a minute.
    private static var patienceMilliseconds: Int64 { 20_000 }

    /// What `look` finds with each policy; nil while the log is being cleaned. It is handed what answers no when the time for an
    /// answer is over, or the cleaner wants the log.
    func inspect<Finding>(
        _ partition: Partition, by policies: [ContainedCleanupPolicy],
        _ look: (ContainedCleanupPolicy, @escaping () -> Bool) throws -> Finding
    ) throws -> [Finding]? {
        let end = world.monotonicMilliseconds + Self.patienceMilliseconds
        let mayGoOn: () -> Bool = { world.monotonicMilliseconds < end && !partition.log.mustBeCleaned }
        return try partition.log.inspect { try policies.map { try look($0, mayGoOn) } }
    }

    /// What a policy would take away from a partition's log as it is.
    func plan(
        _ partition: Partition, by policy: ContainedCleanupPolicy, while mayGoOn: @escaping () -> Bool
    ) throws -> PolicyPlan {
        var view = try describe(partition, for: policy)
        var plan = policy.plan(for: view)
        if seals(partition, view, plan, policy) {
            view = try describe(partition, for: policy, isSealed: true)
            plan = policy.plan(for: view)
        }
        var answer = PolicyPlan(name: policy.name)
        if let below = plan.deleteBelow {
            // What readers cannot reach any more goes whatever the policy.
            let deleted = view.segments.prefix { $0.nextOffset <= below }.drop { $0.nextOffset <= view.logStartOffset }
            addDeletion(of: deleted, because: plan.reason, from: partition, to: &answer)
        }
        if let range = plan.rewrite {
            try addRewriting(range, of: partition, view, policy, while: mayGoOn, to: &answer)
        }
        return answer
    }

    /// The records of segments that go whole are counted by their offsets.
    private func addDeletion(
        of segments: ArraySlice<CleanupSegment>, because reason: String?, from partition: Partition,
        to answer: inout PolicyPlan
    ) {
        guard let first = segments.first, let last = segments.last else { return }
        answer.segmentCount = Int32(clamping: segments.count)
        answer.recordCount = last.nextOffset - max(first.baseOffset, partition.log.logStartOffset)
        answer.byteCount = segments.reduce(0) { $0 + $1.byteCount }
        answer.newestTimestamp = segments.reduce(-1) { max($0, $1.largestTimestamp.milliseconds) }
        // Deleting does not read: a segment that cannot be read goes, too.
        try? partition.log.visitBatches(ofSegments: [first.baseOffset]) { batch in
            let header = batch.header
            // In one that was compacted the base may tell when tombstones go.
            answer.oldestTimestamp =
                (header.deleteHorizon == nil ? header.baseTimestamp : header.maxTimestamp).milliseconds
            answer.samples = [.init(offset: header.baseOffset, reason: reason)]
            return false
        }
    }

    private func addRewriting(
        _ range: Range<Offset>, of partition: Partition, _ view: CleanupLog, _ policy: ContainedCleanupPolicy,
        while mayGoOn: @escaping () -> Bool, to answer: inout PolicyPlan
    ) throws {
        var samples: [PlanCleanupResponse.RemovedRecord] = []
        var oldest: Timestamp?
        var newest: Timestamp?
        let run = try DryRun(self, range, of: partition, view, policy, while: mayGoOn) { record, isKept, reason in
            guard !isKept else { return }
            oldest = min(oldest ?? record.timestamp, record.timestamp)
            newest = max(newest ?? record.timestamp, record.timestamp)
            if samples.count < Self.sampleLimit { samples.append(.init(offset: record.offset, reason: reason())) }
        }
        guard var run else { return }
        let unjudged = try run.judge { batch, remains in
            answer.recordCount += Int64(batch.header.recordCount - remains.recordCount)
            answer.byteCount += Int64(batch.header.totalByteCount - remains.byteCount)
            return true
        }
        answer.unjudgedOffset = unjudged ?? -1
        answer.samples += samples
        if let oldest { answer.oldestTimestamp = oldest.milliseconds }
        if let newest { answer.newestTimestamp = max(answer.newestTimestamp, newest.milliseconds) }
    }
}
