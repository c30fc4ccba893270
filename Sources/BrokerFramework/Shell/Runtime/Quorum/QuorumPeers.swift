package import BrokerConsensus
internal import BrokerModel
package import BrokerPrimitives
package import NIOCore

/// The way to the other replicas of the metadata log.
package protocol QuorumPeers: AnyObject {
    /// Sends a request to a node, whose endpoints are given if known. The answer, or why there is none, is handed to
    /// `QuorumDriver.answered`, and not from within this call.
    func send(_ request: RaftRequest, _ correlation: CorrelationID, to node: Int32, endpoints: [Endpoint])
}

/// Why a request to another replica has no answer.
package enum QuorumPeerFailure: Error, Sendable {
    case noAnswer
    /// The replica's process has ended.
    case isGone
}

/// An answer between replicas, with the records or the part of a snapshot that it brings.
package struct QuorumReply: Sendable {
    package let reply: RaftResponse
    package let bytes: ByteBuffer

    package init(_ reply: RaftResponse, _ bytes: ByteBuffer = ByteBuffer()) {
        self.reply = reply
        self.bytes = bytes
    }
}

extension RaftResponse {
    /// The answer as the core takes it; nil if its records are damaged.
    init?(_ reply: QuorumReply) {
        self = reply.reply
        guard case .fetch(var fetch) = self, case .range = fetch.content else { return }
        guard let spans = Self.spans(of: reply.bytes) else { return nil }
        fetch.content = .records(spans)
        self = .fetch(fetch)
    }

    /// Where the whole batches lie that a fetch brought; it may end in the middle of one.
    private static func spans(of bytes: ByteBuffer) -> [BatchSpan]? {
        var spans: [BatchSpan] = []
        var batches = RecordBatchSequence(bytes)
        do throws(RecordBatchError) {
            while let batch = try batches.nextWhole() {
                try batch.validateChecksum()
                let header = batch.header
                spans.append(
                    BatchSpan(
                        baseOffset: header.baseOffset, endOffset: header.nextOffset, epoch: header.partitionLeaderEpoch,
                        voters: try? QuorumMembership.voters(in: batch))
                )
            }
        } catch { return nil }
        return spans
    }
}
