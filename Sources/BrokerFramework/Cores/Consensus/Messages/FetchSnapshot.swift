/// A replica asks for a part of a snapshot (RPC 59, KIP-630).
package struct FetchSnapshotRequest: Hashable, Sendable {
    package let clusterID: String?
    package let replica: ReplicaKey
    package let currentLeaderEpoch: Int32
    package let snapshotID: OffsetAndEpoch
    /// The byte to begin with.
    package let position: Int64
    package let maxBytes: Int32

    package init(
        clusterID: String?, replica: ReplicaKey, currentLeaderEpoch: Int32, snapshotID: OffsetAndEpoch, position: Int64,
        maxBytes: Int32
    ) {
        self.clusterID = clusterID
        self.replica = replica
        self.currentLeaderEpoch = currentLeaderEpoch
        self.snapshotID = snapshotID
        self.position = position
        self.maxBytes = maxBytes
    }
}

/// The bytes `position ..< position + byteCount` of the snapshot's file; all numbers are 0 with an error. The driver adds the bytes to
/// an answer on its way out, and keeps those of one that came in until the step returns.
package struct FetchSnapshotResponse: Hashable, Sendable {
    package let header: ResponseHeader
    package let snapshotID: OffsetAndEpoch
    package let sizeInBytes: Int64
    package let position: Int64
    package let byteCount: Int64

    package init(
        header: ResponseHeader, snapshotID: OffsetAndEpoch, sizeInBytes: Int64, position: Int64, byteCount: Int64
    ) {
        self.header = header
        self.snapshotID = snapshotID
        self.sizeInBytes = sizeInBytes
        self.position = position
        self.byteCount = byteCount
    }
}
