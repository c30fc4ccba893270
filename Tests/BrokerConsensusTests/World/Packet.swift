import BrokerConsensus

/// A message under way, with the bytes that a driver would add to it.
struct Packet {
    enum Content {
        case request(RaftRequest)
        case response(RaftResponse, records: [Entry], digest: UInt64)
    }

    let from: Int32
    let to: Int32
    let content: Content
    let correlation: CorrelationID
    /// The life of the node that asked: its connections end with it.
    let life: Int
}

/// A way from one node to another.
struct Link: Hashable {
    let from: Int32
    let to: Int32
}

extension RaftResponse {
    /// The answer as the other side reads it, with the bytes added.
    func delivered(from disk: Disk) -> (RaftResponse, records: [Entry], digest: UInt64) {
        switch self {
        case .vote, .beginQuorumEpoch, .endQuorumEpoch: return (self, [], 0)
        case .fetch(var reply):
            guard case .range(let offset, let limit, let maxBytes) = reply.content else { return (self, [], 0) }
            let records = disk.log.read(from: offset, upTo: limit, count: Int(maxBytes) / bytesPerEntry)
            reply.content = .records(spans(of: records, at: offset))
            return (.fetch(reply), records, 0)
        case .fetchSnapshot(let reply):
            return (self, [], disk.snapshots.first { $0.id == reply.snapshotID }?.digest ?? 0)
        }
    }

    private func spans(of records: [Entry], at base: Int64) -> [BatchSpan] {
        var spans: [BatchSpan] = []
        var start = 0
        for index in records.indices where index + 1 == records.count || records[index + 1].startsBatch {
            spans.append(
                BatchSpan(
                    baseOffset: base + Int64(start), endOffset: base + Int64(index) + 1, epoch: records[index].epoch,
                    voters: records[start].voters))
            start = index + 1
        }
        return spans
    }
}

let bytesPerEntry = 100
