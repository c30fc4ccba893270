import BrokerCommitLog
import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerReplication

/// What must hold of each partition after every event, whatever has failed.
protocol Invariant {
    /// What is wrong; nil if nothing is.
    mutating func flaw(in view: PartitionView) -> String?
}

var allInvariants: [any Invariant] {
    [
        OneLeaderPerEpoch(), CommittedStays(), CandidatesHaveAll(), ReplicasAgree(), OffsetsNeverGoBack(),
        OnlyDecidedIsStable(), CopiesComeFirst(), LogsClaimNoMore(),
    ]
}

struct OneLeaderPerEpoch: Invariant {
    private var leaders: [LeaderEpoch: NodeID] = [:]

    mutating func flaw(in view: PartitionView) -> String? {
        for leader in view.leaders.map(\.core) {
            if let other = leaders.updateValue(leader.id, forKey: leader.partition.leaderEpoch), other != leader.id {
                return "\(leader.id) leads in the epoch of \(other)"
            }
        }
        return nil
    }
}

/// Whoever leads has what was committed before.
struct CommittedStays: Invariant {
    func flaw(in view: PartitionView) -> String? {
        view.leaders.first {
            $0.core.partition.leaderEpoch >= view.committed.epoch && $0.core.logEnd < view.committed.end
        }
        .map { "\($0.core.id) leads without all below \(view.committed.end)" }
    }
}

/// Whom the controller would elect has what is committed (KIP-966).
struct CandidatesHaveAll: Invariant {
    func flaw(in view: PartitionView) -> String? {
        let candidates = view.image.isr + view.image.eligibleLeaderReplicas
        return view.replicas.first { candidates.contains($0.core.id) && $0.core.logEnd < view.committed.end }
            .map { "\($0.core.id) could lead without all below \(view.committed.end)" }
    }
}

/// Below their high watermarks all replicas in sync have the same batches, now and ever.
struct ReplicasAgree: Invariant {
    func flaw(in view: PartitionView) -> String? {
        for replica in view.replicas {
            if let batch = replica.newlyCommitted.first(where: { view.batches[$0.baseOffset] != $0 }) {
                return
                    "\(replica.core.id) has \(batch) in place of \(String(describing: view.batches[batch.baseOffset]))"
            }
        }
        return nil
    }
}

/// No leader tells clients of an end that lies before one that was told (KIP-207).
struct OffsetsNeverGoBack: Invariant {
    func flaw(in view: PartitionView) -> String? {
        view.leaders.map(\.core).first {
            $0.knowsCommitted && $0.partition.leaderEpoch >= view.committed.epoch
                && $0.highWatermark < view.committed.end
        }
        .map { "\($0.id) tells an end before \(view.committed.end)" }
    }
}

/// The last stable offset passes no transaction whose marker is not committed.
struct OnlyDecidedIsStable: Invariant {
    private var next: Offset = 0
    private var open: [ProducerID: Offset] = [:]

    mutating func flaw(in view: PartitionView) -> String? {
        while let batch = view.batches[next] {
            next = batch.nextOffset
            guard batch.attributes.contains(.transactional) else { continue }
            open[batch.producerID] =
                batch.attributes.contains(.control) ? nil : open[batch.producerID] ?? batch.baseOffset
        }
        guard let first = open.values.min() else { return nil }
        return view.leaders.first {
            $0.core.highWatermark == next && $0.log.lastStableOffset(highWatermark: next) > first
        }
        .map { "\($0.core.id) shows the open transaction at \(first)" }
    }
}

/// A reassignment ends only when its new replicas are in sync (KIP-455).
struct CopiesComeFirst: Invariant {
    func flaw(in view: PartitionView) -> String? {
        let (before, after) = (view.imageBefore, view.image)
        guard after.partitionEpoch == before.partitionEpoch + 1, !after.isBeingReassigned else { return nil }
        return after.replicas.first {
            (before.addingReplicas.contains($0) || !before.replicas.contains($0)) && !after.isr.contains($0)
        }
        .map { "the reassignment has ended without \($0)" }
    }
}

/// What a log knows of itself is of records that it has: a recovery and its followers go by that.
struct LogsClaimNoMore: Invariant {
    func flaw(in view: PartitionView) -> String? {
        view.replicas.first {
            max($0.log.recoveryPoint, $0.log.leaderEpochs.entries.last?.startOffset ?? 0) > $0.log.logEndOffset
        }
        .map { "\($0.core.id) has a recovery point or an epoch behind its end" }
    }
}
