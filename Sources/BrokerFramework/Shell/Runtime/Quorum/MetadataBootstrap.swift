internal import BrokerCommitLog
package import BrokerConsensus
internal import BrokerController
package import BrokerModel
package import BrokerPluginAPI
package import BrokerWire
internal import NIOCore

/// What a new cluster's metadata directory begins with, as `kafka-storage format --standalone` leaves it.
///
/// `bootstrap.checkpoint` has the first metadata records, which the first leader writes to the log; the snapshot at
/// offset 0 has the quorum's version and its one voter (KIP-853).
package struct MetadataBootstrap {
    package static let fileName = "bootstrap.checkpoint"
    private static let quorumSnapshot = OffsetAndEpoch(offset: 0, epoch: 0).fileName

    /// Writes both files. May block.
    ///
    /// - Parameters:
    ///   - voters: none if the node is to learn of them from the quorum it joins; nil if its configuration names them,
    ///     and the quorum goes by version 0 of the rules.
    ///   - own: metadata records beyond the usual.
    package static func write(
        voters: [Voter]?, records own: [MetadataRecord] = [], storage: any StorageBackend, now: Timestamp
    ) throws {
        func encode(_ records: [MetadataRecord], _ voters: VoterSet?) throws -> ByteBuffer {
            try MetadataSnapshots.encode(
                epoch: 0, records: records, control: voters?.controlRecords() ?? [],
                metadataVersion: Controller.latestMetadataVersion, lastContainedTimestamp: 0, now: now)
        }
        try storage.replaceWhole(fileName, with: encode(Controller.bootstrapRecords + own, nil), by: ".part")
        guard let voters else { return }
        let path = "\(MetadataLog.directory)/\(quorumSnapshot)"
        try storage.replaceWhole(path, with: encode([], VoterSet(voters)), by: ".part")
    }

    /// The records of `bootstrap.checkpoint`; those of today if there is no such file.
    package static func records(storage: any StorageBackend) throws -> [MetadataRecord] {
        let root = MetadataSnapshots(storage: storage, directory: "")
        guard try storage.readWhole(fileName) != nil else { return Controller.bootstrapRecords }
        var records: [MetadataRecord] = []
        for batch in try root.read(fileName) where !batch.header.attributes.contains(.control) {
            var sequence = batch.records
            records += try sequence.collect().compactMap(\.value).map { try MetadataRecord.decodeFramed($0).record }
        }
        return records
    }
}
