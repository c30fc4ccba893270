internal import BrokerCommitLog
internal import BrokerModel
internal import BrokerPluginAPI

/// A pass of a record policy over a part of a log that says what would become of it, and touches nothing.
///
/// It looks at the log for some seconds at most, and ends at once when the cleaner wants the log: what it did not come to is left
/// out.
struct DryRun {
    /// Told of each record that the policy judges.
    typealias Witness = (Record, _ isKept: Bool, _ reason: () -> String?) -> Void

    /// What is left of a batch.
    struct Remains {
        var recordCount: Int32 = 0
        var byteCount = 0
        /// Whether the batch was part of an aborted transaction.
        var wasAborted: Bool
    }

    private let partition: Partition
    private var pass: RewritePass
    private let segments: [CleanupSegment]
    private let mayGoOn: () -> Bool
    /// Whether the pass has noted all that it is to judge by.
    let isComplete: Bool

    /// Nil if there is nothing to judge.
    ///
    /// - Parameter mayGoOn: asked after each batch.
    init?(
        _ cleaner: Cleaner, _ range: Range<Offset>, of partition: Partition, _ view: CleanupLog,
        _ policy: ContainedCleanupPolicy, while mayGoOn: @escaping () -> Bool, witness: @escaping Witness
    ) throws {
        var wasCut = false
        guard let filter = policy.makeFilter(for: view),
            let (pass, segments) = try cleaner.observe(
                range, of: partition, view, policy, WitnessedFilter(filter: filter, witness: witness),
                while: {
                    wasCut = !mayGoOn()
                    return !wasCut
                })
        else { return nil }
        (self.partition, self.pass, self.segments, self.mayGoOn) = (partition, pass, segments, mayGoOn)
        isComplete = !wasCut
    }

    /// The offset after what the pass judges.
    var end: Offset { pass.end }

    /// Judges batch after batch while `visit` wants more. Answers where it ended if there is more that it leaves out.
    mutating func judge(_ visit: (RecordBatch, Remains) -> Bool) throws -> Offset? {
        var unjudged = pass.end
        try partition.log.visitBatches(ofSegments: segments.map(\.baseOffset)) { batch in
            let header = batch.header
            guard header.baseOffset < pass.end, mayGoOn() else {
                unjudged = header.baseOffset
                return false
            }
            var remains = Remains(wasAborted: pass.isAborted(header))
            if let left = pass.left(of: batch) {
                remains.byteCount = left.readableBytes
                remains.recordCount = (try? RecordBatch(left))?.header.recordCount ?? 0
            }
            return visit(batch, remains)
        }
        if let last = segments.last, unjudged >= last.nextOffset { return nil }
        return unjudged
    }
}

private struct WitnessedFilter: RecordFilter {
    var filter: any RecordFilter
    let witness: DryRun.Witness

    var deleteHorizon: Timestamp? { filter.deleteHorizon }
    mutating func begin(deleteHorizon: Timestamp?) { filter.begin(deleteHorizon: deleteHorizon) }
    mutating func observe(_ record: Record) -> Bool { filter.observe(record) }

    mutating func keeps(_ record: Record) -> Bool {
        let isKept = filter.keeps(record)
        witness(record, isKept) { [filter] in filter.reason(for: record) }
        return isKept
    }
}
