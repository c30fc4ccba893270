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
    package let reply: RaftReply
    package let bytes: ByteBuffer

    package init(_ reply: RaftReply, _ bytes: ByteBuffer = ByteBuffer()) {
        self.reply = reply
        self.bytes = bytes
    }
}

extension RaftResponse {
    /// The answer as the core takes it; nil if its records are damaged.
    init?(_ reply: QuorumReply) {
        switch reply.reply {
        case .vote(let response): self = .vote(response)
        case .beginQuorumEpoch(let response): self = .beginQuorumEpoch(response)
        case .endQuorumEpoch(let response): self = .endQuorumEpoch(response)
        case .fetch(let fetch):
            let content: FetchResponse.Content
            switch fetch.content {
            case .empty: content = .records([])
            case .diverging(let end): content = .diverging(end)
            case .snapshot(let id): content = .snapshot(id)
            case .records:
                guard let spans = Self.spans(of: reply.bytes) else { return nil }
                content = .records(spans)
            }
            self = .fetch(FetchResponse(header: fetch.header, highWatermark: fetch.highWatermark, content: content))
        case .fetchSnapshot(let response): self = .fetchSnapshot(response)
        }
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
