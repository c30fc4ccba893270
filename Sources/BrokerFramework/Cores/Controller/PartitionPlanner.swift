import BrokerMetadata
package import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Says what becomes of a partition when something about it changes: whether a reassignment is complete (KIP-455), who leads, and
/// who else could without losing a record (KIP-966). The one place that elects leaders.
struct PartitionPlanner {
    enum Election: Equatable {
        /// The first replica takes over if it can.
        case preferred
        /// That replica takes over if it can.
        case beside(NodeID)
        /// Who leads goes on if it can; else another one that has every committed record, or nobody.
        case online
        /// Some live replica leads, whatever that loses.
        case unclean
    }

    /// The brokers that can lead.
    var live: Set<NodeID>
    /// Whether live replicas get time to tell where their logs end. Kafka's never do, nor those that cannot be opened.
    var isPatient = true
    /// With one that registers just now.
    var brokers: [NodeID: BrokerImage]
    /// Whether that one has the directory in which it has last stopped in order, whatever its id is now.
    var keepsItsDisk = false
    private let image: MetadataImage
    private let suspects: Set<NodeID>
    private let running: Set<NodeID>
    private let usesEligibleLeaders: Bool
    private let standard: ConfigLookup

    init(_ controller: Controller) {
        image = controller.image
        brokers = image.brokers
        (suspects, running) = (controller.suspects, controller.running)
        live = Set(image.liveBrokers.map(\.id))
        usesEligibleLeaders = controller.usesEligibleLeaders
        standard = controller.topicDefault
    }

    /// The record that `edit` and all that follows from it come to; nil if that changes nothing.
    ///
    /// - Parameters:
    ///   - fallen: what a replica tells that may lack records which it had.
    ///   - isDamaged: whether that one is known to lack some.
    ///   - beginsEpoch: whether readers must be able to tell what comes from now on from what was before.
    func change(
        _ number: PartitionIndex, of topic: TopicImage, by election: Election = .online, fallen: FallenReplica? = nil,
        isDamaged: Bool = false, beginsEpoch: Bool = false, _ edit: (inout PartitionImage) -> Void = { _ in }
    ) -> PartitionChangeRecord? {
        let before = topic.partitions[Int(number)]
        var next = before
        edit(&next)
        if next.isBeingReassigned { next.completeReassignment(with: counterpart(number, of: topic)) }
        next.keepDirectories(of: before, brokers: brokers)
        let id = fallen?.id
        noteEligible(&next, before, topic, fallen: id)
        if var fallen, usesEligibleLeaders {
            let wasEligible = (before.isr + before.eligibleLeaderReplicas).contains(fallen.id)
            // A backup may be of a time when it had other records.
            fallen.wasEligible = !isDamaged && (wasEligible || before.fallen(fallen.id)?.wasEligible == true)
            next.fallenReplicas = before.fallenReplicas.filter { $0.id != id } + [fallen]
        }
        // Under a leader logs have grown, or were cut, since their ends were told. An unclean election cannot wait to hear it.
        if next.isr.isEmpty, !before.isr.isEmpty, !allowsUnclean(topic) {
            next.editFallen { if $0.id != id { $0.isOutdated = $0.ends != [.unknown] } }
        }
        var last = before.leader == -1 ? before.lastKnownEligibleLeaderReplicas.first : before.leader
        // Before there were eligible leaders, the last one stayed in sync.
        if last == nil, next.isr.isEmpty { last = before.isr.first }
        if isDamaged, last == id { last = next.eligibleLeaderReplicas.first }
        if let known = last, !next.replicas.contains(known) { last = next.eligibleLeaderReplicas.first }
        elect(&next, after: last, topic, election)
        // The one that was elected may be enough by itself, and the others will lack what it commits.
        if !next.eligibleLeaderReplicas.isEmpty, suffice(next.isr, next, topic) { next.eligibleLeaderReplicas = [] }
        next.fallenReplicas.removeAll { [next] in next.isr.contains($0.id) || !next.replicas.contains($0.id) }
        if next.reliesOnAbsent, !usesEligibleLeaders || suffice(next.isr, next, topic) {
            next.editFallen { $0.wasEligible = false }
        }
        if next.isr.isEmpty, !usesEligibleLeaders { next.isr = before.isr }
        return PartitionChangeRecord(
            number, of: topic.id, from: before, to: next,
            // A replica that is gone must not take the old leader's word any more.
            beginsEpoch: beginsEpoch || !before.replicas.allSatisfy(next.replicas.contains))
    }

    /// What becomes of a partition when a broker goes that may be in sync or lead.
    ///
    /// - Parameter log: what it has when it comes back and may lack records.
    func withdrawal(
        of broker: NodeID, from number: PartitionIndex, of topic: TopicImage, leaving log: RecoveredLog? = nil
    ) -> PartitionChangeRecord? {
        let partition = topic.partitions[Int(number)]
        guard partition.replicas.count > 1 || awaitsDisk(partition, of: broker, leaving: log) else {
            guard log != nil else { return nil }
            // Nobody else has anything: it leads as soon as it is there.
            var planner = self
            planner.live.insert(broker)
            return planner.change(number, of: topic, beginsEpoch: partition.leader == broker)
        }
        guard usesEligibleLeaders || partition.isr != [broker] else {
            // It stays in sync, since nothing else says who has every record, but leads only while it is there.
            return change(number, of: topic, beginsEpoch: log != nil && partition.leader == broker) { next in
                // But any other has as much as an empty disk.
                guard log?.isDamaged == true, log?.ends == [.none] else { return }
                let others = next.replicasBeforeReassignment.filter { $0 != broker && brokers[$0] != nil }
                if let other = others.first(where: live.contains) {
                    (next.isr, next.leaderRecoveryState) = ([other], 1)
                } else if let other = others.first, isDiskGone(partition, of: broker) || !image.hasDirectories {
                    next.isr = [other]
                }
            }
        }
        // An epoch that never was is damage, and makes no log the newest.
        let ends = log?.ends.map {
            $0.epoch > partition.leaderEpoch ? LogEnd(epoch: -1, offset: $0.offset) : $0
        }
        // A log with such an epoch has sound records, so it gives way only where another had them, too.
        let peers =
            partition.isr + partition.eligibleLeaderReplicas + partition.fallenReplicas.filter(\.wasEligible).map(\.id)
        var fallen = ends.map { FallenReplica(broker, ends: $0) }
        // A backup tells of no records if another led when its recovery began. Now that nobody does, it is asked again.
        if log?.isDamaged == true, fallen?.isEmptied == true, ends != [.none], partition.replicas.count > 1 {
            fallen?.isOutdated = partition.isr.allSatisfy { $0 == broker } && !allowsUnclean(topic)
        }
        return change(
            number, of: topic, fallen: fallen,
            isDamaged: log?.isDamaged == true || ends != log?.ends && peers.contains { $0 != broker },
            // It may be elected again at once, and would write other records where followers have those that it has lost.
            beginsEpoch: log != nil && partition.leader == broker
        ) { next in
            next.isr.removeAll { $0 == broker }
            guard let joined = joinedDirectory(of: broker) else { return }
            next.directories = zip(next.replicas, next.directories).map { $0 == broker ? joined : $1 }
        }
    }

    /// Whether a lone replica's volume may only be missing. What an empty one took meanwhile, such as the end of a transaction, would
    /// not be there when that is back.
    private func awaitsDisk(_ partition: PartitionImage, of broker: NodeID, leaving log: RecoveredLog?) -> Bool {
        guard usesEligibleLeaders, let log else { return false }
        return !partition.fallenReplicas.isEmpty
            || log.isDamaged && log.ends == [.none] && isDiskGone(partition, of: broker)
    }

    private func isDiskGone(_ partition: PartitionImage, of broker: NodeID) -> Bool {
        brokers[broker].map(partition.isOnFormerDisk) == true && joinedDirectory(of: broker) == nil
    }

    /// The one directory that a registering broker has left of several: the others' logs were moved there, and are on no new disk.
    private func joinedDirectory(of broker: NodeID) -> KafkaUUID? {
        guard let former = image.brokers[broker]?.logDirectories, let only = brokers[broker]?.onlyDirectory else {
            return nil
        }
        return (former.contains(only) ? former.count > 1 : keepsItsDisk) ? only : nil
    }

    private func config(_ name: String, of topic: TopicImage) -> String? {
        // An intake is kept as its topic is.
        let owner = image.topics.owner(ofIntake: topic.name)?.name
        return image.config(of: ConfigResource(.topic, owner ?? topic.name))[name] ?? standard(name)
    }

    func minInSyncReplicas(of topic: TopicImage) -> Int {
        config("min.insync.replicas", of: topic).flatMap { Int($0) } ?? 1
    }

    private func allowsUnclean(_ topic: TopicImage) -> Bool {
        config("unclean.leader.election.enable", of: topic) == "true"
    }

    /// A partition's intake, or an intake's partition.
    func counterpart(_ number: PartitionIndex, of topic: TopicImage) -> PartitionImage? {
        let other = TopicName.owner(ofIntake: topic.name) ?? image.topics.intake(of: topic.id)?.id
        return other.flatMap { image.topics.partition(number, of: $0) }
    }

    // MARK: Who could lead

    /// Whether some replicas are enough to commit a record that no other one has.
    private func suffice(_ replicas: [NodeID], _ partition: PartitionImage, _ topic: TopicImage) -> Bool {
        replicas.count >= partition.requiredInSyncCount(minInSyncReplicas(of: topic))
    }

    /// While fewer are in sync than `min.insync.replicas`, nothing is committed: whoever was in sync before still has all of it.
    private func noteEligible(
        _ next: inout PartitionImage, _ before: PartitionImage, _ topic: TopicImage, fallen: NodeID?
    ) {
        guard usesEligibleLeaders, !suffice(next.isr, next, topic) else {
            return next.eligibleLeaderReplicas = []
        }
        let isr = next.isr
        let candidates = next.eligibleLeaderReplicas + before.isr.filter { !next.eligibleLeaderReplicas.contains($0) }
        next.eligibleLeaderReplicas = candidates.filter { [replicas = next.replicas] replica in
            !isr.contains(replica) && replica != fallen && replicas.contains(replica)
        }
    }

    /// - Parameter last: who had every committed record last; nil if that one is known to have lost some.
    private func elect(
        _ next: inout PartitionImage, after last: NodeID?, _ topic: TopicImage, _ election: Election
    ) {
        let preferred: NodeID? =
            switch election {
            case .preferred: next.replicas.first
            case .beside(let other): other
            case .online, .unclean: nil
            }
        if let leader = leader(of: next, preferring: preferred) {
            next.leader = leader
            if next.isr.isEmpty {
                next.isr = [leader]
                next.eligibleLeaderReplicas.removeAll { $0 == leader }
            }
            next.lastKnownEligibleLeaderReplicas = []
        } else if let leader = leaderAtAPrice(of: next, after: last, topic, election) {
            next.leader = leader
            next.isr = [leader]
            next.leaderRecoveryState = 1
            next.eligibleLeaderReplicas = []
            next.lastKnownEligibleLeaderReplicas = []
        } else {
            if usesEligibleLeaders { next.lastKnownEligibleLeaderReplicas = last.map { [$0] } ?? [] }
            next.leader = -1
        }
    }

    /// A replica that has every committed record, best the one that is preferred or leads already.
    private func leader(of partition: PartitionImage, preferring preferred: NodeID?) -> NodeID? {
        let able = partition.isr.isEmpty ? partition.eligibleLeaderReplicas : partition.isr
        return ([preferred, partition.leader].compactMap(\.self) + partition.replicas).first {
            able.contains($0) && live.contains($0)
        }
    }

    /// The replicas whose nodes run, but are not back as brokers to tell where their logs end.
    func recovering(of partition: PartitionImage) -> [NodeID] {
        partition.replicas.filter { running.contains($0) && !live.contains($0) && partition.awaitsLogEnd(of: $0) }
    }

    private func leaderAtAPrice(
        of next: PartitionImage, after last: NodeID?, _ topic: TopicImage, _ election: Election
    ) -> NodeID? {
        let isAnyRecovering = !recovering(of: next).isEmpty
        // By an outdated end a replica is waited for while it is away, but never elected.
        var next = next
        next.editFallen { if !live.contains($0.id) { $0.isOutdated = false } }
        if usesEligibleLeaders, next.isr.isEmpty, next.eligibleLeaderReplicas.isEmpty,
            let leader = heirs(of: last, in: next, topic).first(where: live.contains)
        {
            // Nothing that others tell could be held against it.
            if leader == last, !next.knowsLogEnd(of: leader) { return leader }
            // One that has run all the time may have what the crash has taken from the others.
            let silent = next.replicas.filter { $0 != leader && live.contains($0) && next.awaitsLogEnd(of: $0) }
            let hadMore = silent.contains { next.fallen($0)?.ends[0] ?? .unknown > next.logEnd(of: leader) ?? .unknown }
            let waits = isPatient && !silent.isEmpty || (hadMore || isAnyRecovering) && !allowsUnclean(topic)
            return waits && election != .unclean ? nil : leader
        }
        let isDue = suspects.isDisjoint(with: next.isr + next.eligibleLeaderReplicas)
        guard election == .unclean || allowsUnclean(topic) && isDue else { return nil }
        let there = next.replicas.filter(live.contains)
        // One that has lost nothing may have most; but hardly more than the last leader, or if it was only being added.
        let isLastBack = last.map { there.contains($0) && next.logEnd(of: $0)?.offset ?? 0 > 0 } == true
        return there.first { next.logEnd(of: $0) == nil && !isLastBack && !next.addingReplicas.contains($0) }
            ?? next.longest(of: there).first
    }

    /// Who has most of what was committed, when every replica may have lost some: the last one that had all, or those whose logs are
    /// known to go further. Nobody while one that may have much more is still to be heard.
    private func heirs(of last: NodeID?, in partition: PartitionImage, _ topic: TopicImage) -> [NodeID] {
        let others = partition.replicas.filter {
            $0 != last && (brokers[$0] != nil || last == nil && partition.cameBackWithLog($0))
        }
        guard let last else {
            // Brokers may have started without their volumes, which a leader with less would have them cut when they are back.
            let empty = others.filter { partition.logEnd(of: $0) == LogEnd.none }
            let new = empty.filter { brokers[$0].map(partition.isOnFormerDisk) == true }
            if others.allSatisfy((new + empty.filter(partition.addingReplicas.contains)).contains) { return [] }
            if suffice(new, partition, topic) { return [] }
            // One of them that has stopped again may be getting its volume.
            guard new.allSatisfy(live.contains) else { return [] }
            return others.allSatisfy(partition.knowsLogEnd) ? partition.longest(of: others) : []
        }
        let heard = others.filter { live.contains($0) || partition.knowsLogEnd(of: $0) }
        guard let end = partition.logEnd(of: last), end != .unknown else { return [last] }
        // That there never was a record needs a witness.
        if end == .none, heard.isEmpty, !others.isEmpty { return [] }
        return partition.longest(of: partition.continuing(last, among: [last] + heard))
    }
}

extension PartitionImage {
    /// Whether replicas are being added or removed.
    package var isBeingReassigned: Bool { !addingReplicas.isEmpty || !removingReplicas.isEmpty }

    var replicasBeforeReassignment: [NodeID] { replicas.filter { !addingReplicas.contains($0) } }
    var replicasAfterReassignment: [NodeID] { replicas.filter { !removingReplicas.contains($0) } }

    /// Whether an election may have to go by where a replica's log ends, which that has not told.
    package func awaitsLogEnd(of replica: NodeID) -> Bool {
        isr.isEmpty && !eligibleLeaderReplicas.contains(replica) && !fallenReplicas.isEmpty
            && replicas.contains(replica) && !knowsLogEnd(of: replica)
    }

    /// Whether anything is noted of replicas out of sync that holds only while nothing is committed without them.
    var reliesOnAbsent: Bool { !eligibleLeaderReplicas.isEmpty || fallenReplicas.contains(where: \.wasEligible) }

    /// Whether it came back with a log that is not known to be empty.
    func cameBackWithLog(_ replica: NodeID) -> Bool { fallen(replica).map { $0.ends[0] != .none } == true }

    /// Where a replica's log ended when its broker came back; nil if it has not told, unknown if that is outdated.
    fileprivate func logEnd(of replica: NodeID) -> LogEnd? {
        fallen(replica).map { $0.isOutdated ? .unknown : $0.ends[0] }
    }

    fileprivate func knowsLogEnd(of replica: NodeID) -> Bool { logEnd(of: replica) ?? .unknown != .unknown }

    /// Those that have not told, and those that have all records of a replica which had all that is committed.
    ///
    /// A crash takes records from the end. A log that goes another way before is of a leader whom nobody followed (Raft §5.4.2).
    fileprivate func continuing(_ replica: NodeID?, among some: [NodeID]) -> [NodeID] {
        guard let model = replica.flatMap(fallen) else { return some }
        return some.filter { fallen($0).map { !$0.isOutdated && $0.continues(model) } ?? true }
    }

    /// Those whose logs are known to go furthest. However far behind it is, one that has lost nothing has more than an empty disk.
    fileprivate func longest(of some: [NodeID]) -> [NodeID] {
        // Of those that were eligible the one with most records has most that are committed, whatever their epochs.
        let eligible = fallenReplicas.filter {
            $0.wasEligible && !$0.isOutdated && $0.ends[0].epoch >= 0 && some.contains($0.id)
        }
        let best = eligible.max { ($0.ends[0].offset, $0.ends[0].epoch) < ($1.ends[0].offset, $1.ends[0].epoch) }
        let some = continuing(best?.id, among: some)
        let most = some.compactMap(logEnd).max() ?? .none
        let whole = some.filter { !knowsLogEnd(of: $0) }
        return most <= .none && !whole.isEmpty ? whole : some.filter { logEnd(of: $0) == most }
    }

    /// Whether one that has every committed record stays. Replicas that are being added go at once if `target` lacks them.
    func keepsRecords(ifReassignedTo target: [NodeID]) -> Bool {
        let dropped = addingReplicas.filter { !target.contains($0) }
        let whole = [isr, eligibleLeaderReplicas, lastKnownEligibleLeaderReplicas].first { !$0.isEmpty } ?? []
        return dropped.isEmpty || whole.contains { !dropped.contains($0) }
    }

    /// Makes `target` the replicas, as soon as those have everything; what it takes the place of stays until then.
    mutating func reassign(to target: [NodeID]) {
        let before = replicasBeforeReassignment
        removingReplicas = before.filter { !target.contains($0) }
        addingReplicas = target.filter { !before.contains($0) }
        replicas = target + removingReplicas
        isr = isr.filter(replicas.contains)
    }

    /// Lets go of the replicas that are to go, if those that take their place are in sync.
    ///
    /// - Parameter counterpart: must have arrived, too: if one went ahead, nobody could lead both.
    fileprivate mutating func completeReassignment(with counterpart: PartitionImage?) {
        let target = replicasAfterReassignment
        let inSync = isr.filter(target.contains)
        // Where there will be fewer, all of them must be there: one that is new may not have to do alone what several did.
        let needed = addingReplicas.count < removingReplicas.count ? target : addingReplicas
        let arrived = inSync.filter { counterpart?.isr.contains($0) ?? true }
        guard !arrived.isEmpty, needed.allSatisfy(arrived.contains) else { return }
        (replicas, isr, addingReplicas, removingReplicas) = (target, inSync, [], [])
    }

    /// The log directory of each replica, where that is known.
    fileprivate mutating func keepDirectories(of before: PartitionImage, brokers: [NodeID: BrokerImage]) {
        guard replicas != before.replicas, before.directories.count == before.replicas.count else { return }
        let known = Dictionary(zip(before.replicas, before.directories)) { first, _ in first }
        directories = replicas.map { known[$0] ?? brokers[$0]?.onlyDirectory ?? .unassignedDirectory }
    }
}

extension PartitionChangeRecord {
    /// What makes `next` of `before`; nil if they are the same and no epoch is to begin.
    fileprivate init?(
        _ number: PartitionIndex, of topic: TopicID, from before: PartitionImage, to next: PartitionImage,
        beginsEpoch: Bool
    ) {
        guard next != before || beginsEpoch else { return nil }
        self.init(partitionID: number, topicID: topic)
        if next.leader != before.leader || beginsEpoch { leader = next.leader }
        if next.isr != before.isr { isr = next.isr }
        if next.replicas != before.replicas { replicas = next.replicas }
        if next.addingReplicas != before.addingReplicas { addingReplicas = next.addingReplicas }
        if next.removingReplicas != before.removingReplicas { removingReplicas = next.removingReplicas }
        if next.directories != before.directories { directories = next.directories }
        if next.leaderRecoveryState != before.leaderRecoveryState { leaderRecoveryState = next.leaderRecoveryState }
        if next.eligibleLeaderReplicas != before.eligibleLeaderReplicas {
            eligibleLeaderReplicas = next.eligibleLeaderReplicas
        }
        let confirms = isr != nil && next.fallenReplicas.contains(where: \.wasEligible)
        if confirms || next.fallenReplicas != before.fallenReplicas { fallen = next.fallenReplicas.rows() }
        if next.lastKnownEligibleLeaderReplicas != before.lastKnownEligibleLeaderReplicas {
            lastKnownElr = next.lastKnownEligibleLeaderReplicas
        }
    }
}
