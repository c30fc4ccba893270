internal import BrokerModel
internal import BrokerPluginAPI
internal import BrokerPrimitives
internal import BrokerWire

/// What becomes of one record, when, and why.
extension Cleaner {
    typealias Verdict = ExplainCleanupResponse.PolicyVerdict

    /// What a policy does with the record at an offset.
    func explain(
        _ offset: Offset, of partition: Partition, by policy: ContainedCleanupPolicy,
        while mayGoOn: @escaping () -> Bool
    ) throws -> Verdict {
        var view = try describe(partition, for: policy, isSealed: true)
        guard let segment = view.segments.first(where: { $0.baseOffset <= offset && offset < $0.nextOffset }) else {
            return Verdict(name: policy.name, isKnown: false, reason: "a transaction is open before it")
        }
        let now = view.now
        func plan(at time: Timestamp) -> CleanupPlan {
            view.now = time
            return policy.plan(for: view)
        }
        if let time = Self.first(from: now, { (plan(at: $0).deleteBelow ?? 0) >= segment.nextOffset }) {
            return Verdict(
                name: policy.name, isRemoved: true, timestamp: time.milliseconds, reason: plan(at: time).reason)
        }
        guard policy.looksAtRecords else { return Verdict(name: policy.name) }
        let due = Self.first(from: now) { plan(at: $0).rewrite?.contains(segment.baseOffset) == true }
        view.now = due ?? now
        // Without a time of its own, the next pass comes when enough was written.
        let range = due.flatMap { plan(at: $0).rewrite } ?? 0..<(view.segments.last?.nextOffset ?? 0)
        var verdict = try judge(offset, in: range, of: partition, view, policy, while: mayGoOn)
        if verdict.isRemoved, let due { verdict.timestamp = due.milliseconds }
        return verdict
    }

    private func judge(
        _ offset: Offset, in range: Range<Offset>, of partition: Partition, _ view: CleanupLog,
        _ policy: ContainedCleanupPolicy, while mayGoOn: @escaping () -> Bool
    ) throws -> Verdict {
        var judgement: (isKept: Bool, reason: String?)?
        let run = try DryRun(self, range, of: partition, view, policy, while: mayGoOn) { record, isKept, reason in
            if record.offset == offset { judgement = (isKept, reason()) }
        }
        guard var run else { return Verdict(name: policy.name) }
        var verdict = Verdict(name: policy.name, isKnown: false, reason: "the log is too long to be read for an answer")
        guard run.isComplete else { return verdict }
        guard offset < run.end else {
            verdict.reason = "one pass does not come as far as that, and leaves it to the next"
            return verdict
        }
        var isGone = false
        _ = try run.judge { batch, remains in
            let header = batch.header
            guard header.lastOffset >= offset else { return true }
            verdict.isKnown = true
            if let judgement {
                (verdict.isRemoved, verdict.reason) = (!judgement.isKept, judgement.reason)
            } else if header.baseOffset <= offset, header.attributes.contains(.control) {
                verdict.reason = "it marks the end of a transaction"
            } else if header.baseOffset <= offset, remains.wasAborted {
                (verdict.isRemoved, verdict.reason) = (true, "its transaction was aborted")
            } else {
                isGone = true
            }
            return false
        }
        if isGone { throw PartitionError(.offsetOutOfRange, "There is no record at offset \(offset) any more.") }
        return verdict
    }

    /// When something is so first, to the second, if it stays so; nil if it is not within a century.
    private static func first(from now: Timestamp, _ isSo: (Timestamp) -> Bool) -> Timestamp? {
        if isSo(now) { return now }
        let century: Int64 = 100 * 365 * 86_400_000
        var (early, late): (Int64, Int64) = (0, 1000)
        while !isSo(now + late) {
            guard late < century else { return nil }
            (early, late) = (late, late * 2)
        }
        while late - early > 1000 {
            let middle = (early + late) / 2
            if isSo(now + middle) { late = middle } else { early = middle }
        }
        return now + late
    }
}
