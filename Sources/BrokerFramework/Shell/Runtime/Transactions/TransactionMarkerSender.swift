package import BrokerCoordinators
import BrokerMetadata
internal import BrokerModel
internal import BrokerPrimitives
internal import BrokerWire
internal import BrokerWorld
internal import Synchronization

/// Brings the markers of decided transactions to all their partitions, here and on other brokers, and tries until each has its
/// own. Safe on any thread.
package final class TransactionMarkerSender: Sendable {
    package typealias Errand = CoordinatorErrand<TransactionShard>

    private let ends: TransactionEnds
    private let channels: BrokerChannels
    private let threads: any WorkThreads
    /// How many markers wait for an answer.
    private let underWayCount = Atomic(0)
    /// How many transactions wait for another attempt.
    private let pausedCount = Atomic<Int64>(0)
    /// By these a broker knows a request that was given up, and has been sent again.
    private let senderID: Int64
    private let lostCounts = Mutex<[NodeID: Int64]>([:])
    /// Beyond so many an owner's transactions end one after the other, as wide ones do: others' would wait behind all of them.
    private static let mostUnderWay = 2_000
    private let (turns, retryTurns) = (TurnsByName(), TurnsByName())
    /// Further attempts take turns: they may go on for as long as a partition is offline.
    private let retries: SideLane
    /// A transaction with more partitions is wide.
    static let mostNarrow = 500

    package init(ends: TransactionEnds, channels: BrokerChannels, threads: any WorkThreads) {
        (self.ends, self.channels, self.threads) = (ends, channels, threads)
        retries = SideLane(threads)
        senderID = Int64(truncatingIfNeeded: ends.partitions.world.random())
    }

    package func send(_ errand: Errand) { admit(errand, errand.wanted.partitions, after: 0) }

    /// - Parameter pause: since the last attempt, in milliseconds; 0 for the first.
    private func admit(_ errand: Errand, _ partitions: Set<TopicPartition>, after pause: Int64) {
        let isWide = partitions.count > Self.mostNarrow
        guard isWide || underWayCount.load(ordering: .relaxed) > Self.mostUnderWay else {
            return begin(errand, partitions, nil, after: pause)
        }
        // An owner's transactions that can end do not wait for those that cannot.
        (pause == 0 ? turns : retryTurns).wait(for: errand.wanted.owner) { [self] turn in
            // Not where the turn before it ends, which may be an event loop: the partitions may be many.
            (isWide ? threads.runLong : threads.run) { [self] in
                guard let renewed = errand.renewed else { return }
                begin(renewed, partitions, turn, after: pause)
                // A partition that does not answer holds the others up only as long as 5,000 markers a second would. One that has
                // refused before may take longer to refuse again, and all connections would fill. Wide ones would pile up where
                // brokers manage fewer, so for those all count that are under way.
                let count = max(partitions.count, isWide ? underWayCount.load(ordering: .relaxed) : 0)
                let patience = (pause == 0 ? 10 : 1_000) + Int64(count / 5)
                _ = ends.partitions.timers.schedule(afterMilliseconds: patience) { [weak turn] in
                    turn?.end()
                }
            }
        }
    }

    private func begin(
        _ errand: Errand, _ partitions: Set<TopicPartition>, _ turn: TurnsByName.Turn?, after pause: Int64
    ) {
        underWayCount.add(partitions.count, ordering: .relaxed)
        send(errand, to: partitions) { [self] rest in
            underWayCount.subtract(partitions.count, ordering: .relaxed)
            turn?.end()
            finish(errand, rest, after: pause)
        }
    }

    /// - Parameter then: hears which of them have to be tried again.
    private func send(
        _ errand: Errand, to partitions: Set<TopicPartition>, then: @escaping @Sendable (Set<TopicPartition>) -> Void
    ) {
        let image = ends.partitions.metadata.image
        // What was deleted needs no marker.
        let there = partitions.filter { image.topics.partition($0) != nil }
        let places = Dictionary(grouping: there) { image.topics.partition($0)?.leader ?? -1 }
        guard !places.isEmpty else { return then([]) }
        let gathering = Gathering(Set<TopicPartition>(), left: there.count)
        @Sendable func settle(_ partition: TopicPartition, _ code: ErrorCode) {
            let rest = gathering.settle { rest in if !code.endsMarker { rest.insert(partition) } }
            if let rest { then(rest) }
        }
        for (leader, wanted) in places {
            if leader == ends.partitions.nodeID {
                write(errand, wanted[...], settle)
            } else if leader < 0 {
                for partition in wanted { settle(partition, .leaderNotAvailable) }
            } else {
                ask(leader, errand, wanted[...], settle)
            }
        }
    }

    /// In its owner's turn, and never in the shard's step, which may have decided thousands: a partition's users choose how long
    /// an append to it waits. Each may need a directory, on followers too: so the next ones wait until those have these.
    private func write(
        _ errand: Errand, _ all: ArraySlice<TopicPartition>,
        _ settle: @escaping @Sendable (TopicPartition, ErrorCode) -> Void
    ) {
        let (markers, later) = (errand.wanted, all.dropFirst(Self.mostNarrow))
        let written = later.isEmpty ? nil : Gathering((), left: Self.mostNarrow)
        threads.run(for: markers.owner) { [self] in
            guard let epoch = errand.renewed?.epoch else { return all.forEach { settle($0, .notCoordinator) } }
            let end = TransactionEnd(
                producerID: markers.producerID, epoch: markers.epoch, commits: markers.commits,
                coordinatorEpoch: epoch, version: markers.version)
            for partition in all.prefix(Self.mostNarrow) {
                ends.write(end, to: partition) { [self] code in
                    settle(partition, code)
                    if written?.settle({ _ in }) != nil { write(errand, later, settle) }
                }
            }
        }
    }

    private func ask(
        _ broker: NodeID, _ errand: Errand, _ all: ArraySlice<TopicPartition>,
        _ settle: @escaping @Sendable (TopicPartition, ErrorCode) -> Void
    ) {
        let markers = errand.wanted
        // Each may need a directory there, and other owners' markers wait for a request.
        let (partitions, later) = (Array(all.prefix(2_000)), all.dropFirst(2_000))
        var request = WriteTxnMarkersRequest(markers: [
            .init(
                producerID: markers.producerID, producerEpoch: markers.epoch, transactionResult: markers.commits,
                topics: partitions.byTopic.map { .init(name: $0, partitionIndexes: $1) },
                coordinatorEpoch: errand.epoch, transactionVersion: Int8(clamping: markers.version))
        ])
        request.coordinatorPartition = errand.partition
        (request.senderID, request.lostCount) = (senderID, lostCounts.withLock { $0[broker] } ?? 0)
        channels.ask(request, of: broker, about: Set(partitions.map(\.topic)), for: markers.owner) { response in
            if response == nil { self.lostCounts.withLock { $0[broker, default: 0] += 1 } }
            var codes: [TopicPartition: ErrorCode] = [:]
            for topic in response?.markers.first?.topics ?? [] {
                for partition in topic.partitions {
                    codes[TopicPartition(topic: topic.name, partition: partition.partitionIndex)] = partition.errorCode
                }
            }
            for partition in partitions { settle(partition, codes[partition] ?? .networkException) }
            if !later.isEmpty, response != nil, let renewed = errand.renewed {
                return self.ask(broker, renewed, later, settle)
            }
            for partition in later { settle(partition, .networkException) }
        }
    }

    private func finish(_ errand: Errand, _ rest: Set<TopicPartition>, after last: Int64) {
        let markers = errand.wanted
        if rest.isEmpty { return errand.report { shard, now in shard.delivered(markers, at: now) } }
        // Once a second; of those that have failed for long 1,000 a second, or they would take a processor for good.
        let pause = min(max(last * 2, 10), max(1_000, pausedCount.add(1, ordering: .relaxed).newValue))
        _ = ends.partitions.timers.schedule(afterMilliseconds: pause) { [weak self] in
            self?.pausedCount.subtract(1, ordering: .relaxed)
            self?.retries.inTurn { [weak self] in
                guard let self, let renewed = errand.renewed else { return }
                admit(renewed, rest, after: pause)
            }
        }
    }
}

extension ErrorCode {
    /// Whether nothing more need be done after this answer to a marker.
    fileprivate var endsMarker: Bool {
        // Only a later transaction could have raised the epoch there, so this one has ended.
        self == .none || self == .invalidProducerEpoch
    }
}
