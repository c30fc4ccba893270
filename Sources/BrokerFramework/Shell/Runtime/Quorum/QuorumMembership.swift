package import BrokerConsensus
internal import BrokerModel
internal import BrokerWire
internal import NIOCore

/// Who is in the metadata quorum, as the control records of the log and its snapshots say (KIP-853), and by which version of the
/// rules.
package struct QuorumMembership: Sendable {
    /// 0 for voters named in the configuration, 1 for voters named in the log.
    package private(set) var kraftVersion: Int16 = 0
    /// Nil if the log names none.
    package private(set) var history: VoterHistory?
    /// The voters that the last leader in the log had, wherever they were named.
    private(set) var lastVoters: [Int32] = []

    package var voters: VoterSet? { history?.current }

    /// Takes note of a control batch.
    ///
    /// - Parameter offset: the last one of the snapshot that the batch is in; nil for one of the log.
    mutating func apply(_ batch: RecordBatch, at offset: Int64? = nil) throws {
        for (type, value) in try Self.controlRecords(batch) {
            switch type {
            case .kraftVersion:
                kraftVersion = try ControlRecordBody.decode(KRaftVersionRecord.self, value).kraftVersion
            case .kraftVoters:
                let voters = VoterSet(try ControlRecordBody.decode(VotersRecord.self, value))
                if history == nil { history = VoterHistory(voters) }
                history?.add(voters, at: offset ?? batch.header.baseOffset)
            case .leaderChange:
                lastVoters =
                    (try? ControlRecordBody.decode(LeaderChangeMessage.self, value))?.voters.map(\.voterID) ?? []
            default: break
            }
        }
    }

    /// The voters that a batch names; nil if it names none.
    static func voters(in batch: RecordBatch) throws -> VoterSet? {
        guard let record = try controlRecords(batch).last(where: { $0.0 == .kraftVoters }) else { return nil }
        return VoterSet(try ControlRecordBody.decode(VotersRecord.self, record.1))
    }

    static func controlRecords(_ batch: RecordBatch) throws -> [(ControlRecordType, ByteBuffer)] {
        guard batch.header.attributes.contains(.control) else { return [] }
        var records = batch.records
        return try records.collect().compactMap { record in
            guard let key = record.key, let value = record.value else { return nil }
            return ControlRecordType(key: key).map { ($0, value) }
        }
    }
}
