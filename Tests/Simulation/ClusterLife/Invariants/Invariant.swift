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
        OnlyDecidedIsStable(), CopiesComeFirst(), LogsClaimNoMore(), CandidatesHaveAnEpoch(),
    ]
}

/// What is left of them where any replica may be elected.
var uncleanInvariants: [any Invariant] { [OneLeaderPerEpoch(), FollowersAreLikeLeader(), LogsClaimNoMore()] }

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

/// Where all have crashed, logs are compared by their last epochs: one without would lose against any that is behind.
struct CandidatesHaveAnEpoch: Invariant {
    func flaw(in view: PartitionView) -> String? {
        guard let last = view.batches.values.first(where: { $0.nextOffset == view.committed.end }) else { return nil }
        return view.replicas.first {
            view.image.isr.contains($0.core.id) && $0.log.failure == nil
                && $0.log.latestEpoch ?? -1 < last.partitionLeaderEpoch
        }
        .map { "\($0.core.id) is in sync, and its log ends in an epoch before \(last.partitionLeaderEpoch)" }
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

/// A replica in sync has what its leader has committed, as far as neither has deleted it.
struct FollowersAreLikeLeader: Invariant {
    func flaw(in view: PartitionView) -> String? {
        guard let leader = view.leaders.first(where: { $0.core.partition == view.image }) else { return nil }
        return view.replicas.first { replica in
            guard view.image.isr.contains(replica.core.id) else { return false }
            let (start, end) = (max(replica.log.logStartOffset, leader.log.logStartOffset), leader.core.highWatermark)
            guard start < end else { return false }
            let firsts = [replica, leader].compactMap {
                try? $0.log.read(from: start, maxBytes: 1 << 20, upperBound: end).batches().first?.header
            }
            return replica.core.logEnd < end || firsts.first != firsts.last
        }
        .map { "\($0.core.id) is in sync, and has other batches than its leader" }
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
