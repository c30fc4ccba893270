import BrokerCommitLog
import BrokerModel
import BrokerNetwork
import BrokerPrimitives
import BrokerWire
import BrokerWorld
import Logging
import NIOCore
import Synchronization

/// Copies from one broker all partitions that this one follows it in: over one connection, with one request at a time, in a
/// session that tells only what has changed (KIP-227).
final class ReplicaFetcher: Sendable {
    typealias Key = ReplicaManager.Key

    private let source: NodeID
    let surroundings: ReplicaFetchers.Surroundings
    let state = UnfairMutex(State())
    private let cuts = TurnsByName()
    /// In the timers' nanoseconds.
    private let answeredAt: Atomic<Int64>

    init(from source: NodeID, _ surroundings: ReplicaFetchers.Surroundings) {
        (self.source, self.surroundings) = (source, surroundings)
        answeredAt = Atomic(surroundings.timers.now())
    }

    /// Whether the leader has answered lately.
    var isInTouch: Bool {
        let silence = surroundings.timers.now() - answeredAt.load(ordering: .relaxed)
        return silence / 1_000_000 < Int64(surroundings.limits.quietWaitMilliseconds) + 2000
    }

    func add(_ partition: Partition) {
        let key = partition.key
        let waiting = state.withLock { state -> Int? in
            state.stirred.insert(key)
            // Who is in sync changes all the time, and nothing that is asked with it.
            // Nor does it make room for one that rests for long.
            let isSpared = state.backoffs[key] ?? 0 > surroundings.backoffMilliseconds
            if state.partitions[key] === partition,
                isSpared || state.session.told[key]?.leaderEpoch == partition.leaderEpoch
            {
                return nil
            }
            defer { state.partitions[key] = partition }
            (state.resting[key], state.backoffs[key]) = (nil, nil)
            state.unflushed.insert(key)
            return exchange(&state.hasNew, with: true) || state.isWide ? nil : state.unanswered
        }
        begin()
        // The leader holds that back until there are records, and knows nothing of this partition; others may be added, too.
        guard let waiting else { return }
        later(2) { $0.interrupt(waiting) }
    }

    /// Not before there is another connection: a listener that is full would take none.
    private func interrupt(_ request: Int) {
        guard state.withLock({ $0.unanswered == request }) else { return }
        open { [self] opened in
            let former = state.withLock { state -> OutboundConnection? in
                guard opened != nil, state.unanswered == request, !state.isStopped else { return nil }
                state.spare = opened
                return state.connection
            }
            former?.close()
        }
    }

    /// Answers whether there are any others left.
    func remove(_ key: Key) -> Bool {
        state.withLock { state in
            state.partitions[key] = nil
            state.stirred.insert(key)
            state.caughtUp.remove(key)
            state.served[key] = nil
            (state.resting[key], state.backoffs[key]) = (nil, nil)
            return !state.partitions.isEmpty
        }
    }

    func stop() {
        state.withLock { state in
            state.isStopped = true
            state.partitions = [:]
            (state.connection, state.spare) = (nil, nil)
        }
    }

    // MARK: Asking

    func begin() {
        let begins = state.withLock { !$0.isStopped && !$0.partitions.isEmpty && !exchange(&$0.isBusy, with: true) }
        if begins { next() }
    }

    /// Brings to the disk what has to be there, and asks then: by asking it says that its records are safe.
    private func next() {
        let due = state.withLock { state -> [(partition: Partition, end: Offset)] in
            let keys = state.unflushed.filter { !state.isLeftOut($0) }
            state.unflushed.subtract(keys)
            return keys.compactMap { key in
                state.partitions[key].flatMap { partition in
                    partition.unflushedEnd.map { (partition: partition, end: $0) }
                }
            }
        }
        // A storage that a topic has chosen takes as long as its users like.
        flush(due.filter { $0.partition.logs.threads != nil }, isAside: true)
        let own = due.filter { $0.partition.logs.threads == nil }
        let isAside = own.isEmpty || own.count > Self.awaitedFlushCount
        flush(own, isAside: isAside)
        if isAside { ask() }
    }

    private func flush(_ due: [(partition: Partition, end: Offset)], isAside: Bool) {
        guard !due.isEmpty else { return }
        state.withLock { $0.set(due.map(\.partition.key), aside: true) }
        let (gathering, goingOn) = (Gathering((), left: due.count), Once())
        // One log may have a thousand segments to flush.
        if !isAside { later(250) { if goingOn.claim() { $0.next() } } }
        for (partition, end) in due {
            partition.whenAcknowledged(below: end, by: .leader, within: .max) { [self] error in
                if error != nil {
                    backOff(partition.key)
                    _ = state.withLock { $0.unflushed.insert(partition.key) }
                }
                state.withLock { $0.set([partition.key], aside: false) }
                if !isAside, gathering.settle({ _ in }) != nil, goingOn.claim() { next() } else { begin() }
            }
            partition.flusher.flush(partition, upTo: end)
        }
    }

    /// More may take seconds: the other partitions are copied meanwhile.
    private static let awaitedFlushCount = 100

    private func ask() {
        throttle()
        let (connection, isNeeded) = state.withLock { state in
            let isNeeded =
                state.partitions.count > state.resting.count + state.aside.count
                || !state.partitions.keys.allSatisfy(state.isLeftOut)
            if !isNeeded { state.isBusy = false }
            if state.connection?.isOpen != true {
                state.connection = state.spare.take()
                state.session = Session()
            }
            return (state.connection, isNeeded)
        }
        guard isNeeded else { return }
        guard let connection else { return connect() }
        guard
            let version = try? connection.version(
                of: FetchRequest.self, within: 13...FetchRequest.validVersions.upperBound)
        else { return rest() }
        connection.submit(request(version), version: version) { [self] result in
            state.withLock { $0.unanswered = nil }
            switch result {
            case .success(let response): take(response)
            case .failure(let error):
                state.withLock { $0.connection = nil }
                // By this side, to ask for more.
                if error.reason == .closed { next() } else { rest() }
            }
        }
    }

    private func open(then: @escaping @Sendable (OutboundConnection?) -> Void) {
        guard let endpoint = surroundings.endpoint(of: source) else { return then(nil) }
        OutboundConnection.open(host: endpoint.host, port: endpoint.port, configuration: surroundings.configuration) {
            [self] result in
            // One that has only just gone is followed no more in a moment.
            if case .failure(let error) = result, !isInTouch {
                surroundings.complaints.log(
                    .warning, "a leader cannot be reached", ["leader": "\(source)", "error": "\(error)"],
                    to: surroundings.logger)
            }
            then(try? result.get())
        }
    }

    private func connect() {
        open { [self] opened in
            state.withLock { $0.connection = $0.isStopped ? nil : opened }
            if opened == nil { rest() } else { next() }
        }
    }

    /// Does something after a while; not after the end, when there may be no timers any more.
    func later(_ milliseconds: Int64, _ work: @escaping @Sendable (ReplicaFetcher) -> Void) {
        guard !state.withLock({ $0.isStopped }) else { return }
        _ = surroundings.timers.schedule(afterMilliseconds: milliseconds) { [self] in work(self) }
    }

    /// Goes on after a while.
    private func rest() { later(surroundings.backoffMilliseconds) { $0.next() } }

    private func request(_ version: Int16) -> FetchRequest {
        let limits = surroundings.limits
        let namesReplica = version >= 15
        var request = FetchRequest(
            replicaID: namesReplica ? -1 : surroundings.nodeID,
            replicaState: namesReplica
                ? .init(replicaID: surroundings.nodeID, replicaEpoch: surroundings.brokerEpoch) : .init(),
            maxWaitMs: limits.maxWaitMilliseconds, minBytes: limits.minBytes, maxBytes: limits.maxResponseBytes)
        return state.withLock { state in
            state.requestCount += 1
            // One that has interrupted another is answered soon, and not interrupted: partitions may come faster than answers.
            state.unanswered = exchange(&state.hasNew, with: false) ? nil : state.requestCount
            let now = surroundings.timers.now()
            let period = max(Int(limits.quietWaitMilliseconds), state.partitions.count / 2)
            if state.session.epoch == 0 || (now - state.allStirredAt) / 1_000_000 > period {
                state.stirred.formUnion(state.partitions.keys)
                state.allStirredAt = now
            }
            let stirred = state.takeStirred()
            if state.unanswered == nil || !state.aside.isEmpty || !state.stirred.isEmpty
                || stirred.contains(where: { state.partitions[$0]?.isAwaited == true })
            {
                request.maxWaitMs = min(request.maxWaitMs, Self.shortWaitMilliseconds)
            } else if state.emptyCount >= Self.quietCount, !state.isWide {
                // New records end the wait.
                (request.maxWaitMs, request.minBytes) = (limits.quietWaitMilliseconds, 1)
            }
            // Producers may be waiting for one that rests.
            if let end = state.restEnds.keys.min() {
                request.maxWaitMs = min(request.maxWaitMs, Int32(clamping: max(0, end - now) / 1_000_000 + 1))
            }
            var wanted: [Int: [TopicID: [FetchRequest.FetchPartition]]] = [:]
            var forgotten: [TopicID: [PartitionIndex]] = [:]
            for key in stirred {
                let end = state.end(of: key, maxWait: &request.maxWaitMs)
                guard exchange(&state.session.told[key], with: end) != end else { continue }
                guard let end else {
                    forgotten[key.topic, default: []].append(key.partition)
                    continue
                }
                wanted[state.served[key] ?? 0, default: [:]][key.topic, default: []].append(
                    .init(
                        partition: key.partition, currentLeaderEpoch: end.leaderEpoch, fetchOffset: end.log.offset,
                        lastFetchedEpoch: end.log.epoch, logStartOffset: end.logStartOffset,
                        partitionMaxBytes: limits.maxPartitionBytes))
            }
            (request.sessionID, request.sessionEpoch) = (state.session.id, state.session.epoch)
            request.topics = wanted.sorted { $0.key < $1.key }.flatMap {
                $0.value.map { .init(topicID: $0, partitions: $1) }
            }
            request.forgottenTopicsData = forgotten.map { .init(topicID: $0, partitions: $1) }
            return request
        }
    }

    /// How long the leader may take to tell what is committed by now, where consumers wait for that.
    private static let shortWaitMilliseconds: Int32 = 5

    /// After so many answers without records nothing is hurried.
    private static let quietCount = 4

    // MARK: Taking

    /// What the leader says of one partition.
    private struct Answer {
        var data: FetchResponse.PartitionData
        let partition: Partition
        let asked: Partition.FollowedEnd

        var records: ByteBuffer { data.records?.buffer ?? ByteBuffer() }

        /// Whether the log has to begin anew where the leader's does.
        var needsStart: Bool {
            if data.errorCode == .offsetOutOfRange { return !asked.hasGap }
            return data.errorCode == .none && partition.isUnproven(leaderStart: data.logStartOffset, asked)
                && data.divergingEpoch == .init()
        }
    }

    private func take(_ response: FetchResponse) {
        let answers = state.withLock { state in
            var answers: [Answer] = []
            for topic in response.responses {
                for data in topic.partitions {
                    let key = Key(topic: topic.topicID, partition: data.partitionIndex)
                    guard let partition = state.partitions[key], let asked = state.session.told[key] else { continue }
                    state.stirred.insert(key)
                    answers.append(Answer(data: data, partition: partition, asked: asked))
                }
            }
            if response.errorCode != .none || response.sessionID == 0 {
                // The leader keeps none: everything is named the next time.
                state.session = Session()
            } else {
                state.session.id = response.sessionID
                state.session.epoch = state.session.epoch == .max ? 1 : state.session.epoch + 1
            }
            state.emptyCount = response.responses.isEmpty ? state.emptyCount + 1 : 0
            return answers
        }
        guard response.errorCode == .none else { return rest() }
        answeredAt.store(surroundings.timers.now(), ordering: .relaxed)
        // What takes its time is not done on the connection's thread.
        if response.isQuickToCopy, answers.allSatisfy({ !$0.partition.mayBeHeld && !$0.needsStart }) {
            for answer in answers { take(answer) }
            return next()
        }
        surroundings.threads.copying.run { [self] in
            let makeFiles = answers.map { !$0.needsStart && $0.partition.makesFiles(for: $0.records) }
            // Where many logs begin or roll, each waits for the others at their directory: the next request waits for none of them.
            let areMany = makeFiles.count { $0 } > 32 || state.withLock { $0.cuttingByteCount > 0 }
            for (answer, makesFiles) in zip(answers, makeFiles) {
                if makesFiles, areMany { appendAside(answer) } else { take(answer) }
            }
            findStarts(answers.filter(\.needsStart))
            next()
        }
    }

    private func take(_ answer: Answer) {
        let (partition, asked) = (answer.partition, answer.asked)
        switch answer.data.errorCode {
        case _ where answer.needsStart: backOff(partition.key, mayLast: true)
        case .none where answer.data.divergingEpoch != .init():
            let diverging = answer.data.divergingEpoch
            let start = min(diverging.endOffset, partition.log.endOffset(for: diverging.epoch).endOffset)
            cutAside(partition, at: start) { [self] () throws(LogError) in
                let committed = partition.highWatermark
                let kept = partition.keepCommitted(from: start, askedAt: asked)
                if asked.hasGap {
                    try partition.mendGap(askedAt: asked)
                } else {
                    try partition.cut(epoch: diverging.epoch, end: diverging.endOffset, askedAt: asked)
                }
                if case let end = partition.log.logEndOffset, end < committed, kept != nil || !asked.hasGap {
                    surroundings.logger.error(
                        "records that were committed are cut off, since the leader does not have them\(partition.settings.plugins.rewritesRecords ? "; it may have cleaned them away" : "")",
                        metadata: [
                            "partition": "\(partition.topic)", "leader": "\(source)",
                            "offsets": "\(end..<committed)", "keptAsStrayUpTo": "\(kept ?? end)",
                        ])
                }
            }
        case .none
        where partition.earlierStart(of: answer.records, leaderStart: answer.data.logStartOffset, asked) != nil:
            appendAside(answer)
        case .none:
            do throws(LogError) { try append(answer) } catch { failed(partition, error, answer.records.readableBytes) }
        case .offsetOutOfRange:
            cutAside(partition) { () throws(LogError) in try partition.mendGap(askedAt: asked) }
        default: backOff(partition.key)
        }
    }

    private func append(_ answer: Answer) throws(LogError) {
        let (partition, key) = (answer.partition, answer.partition.key)
        let mustFlush = try partition.take(
            answer.records, highWatermark: answer.data.highWatermark, logStartOffset: answer.data.logStartOffset,
            askedAt: answer.asked)
        state.withLock { state in
            state.backoffs[key] = nil
            if state.session.id == 0, answer.records.readableBytes > 0 { state.served[key] = state.requestCount }
            if mustFlush { state.unflushed.insert(key) }
        }
        if isThrottled(partition) {
            _ = surroundings.throttle.note(answer.records.readableBytes)
            let isBehind = partition.log.logEndOffset < answer.data.highWatermark
            state.withLock { _ = isBehind ? $0.caughtUp.remove(key) : $0.caughtUp.update(with: key) }
        }
    }

    /// The answer waits for the disk meanwhile; of thousands, some ask again later.
    private func appendAside(_ answer: Answer) {
        let byteCount = answer.records.readableBytes
        guard state.withLock({ $0.cuttingByteCount < 32 << 20 }) else {
            if isThrottled(answer.partition) { _ = surroundings.throttle.note(byteCount) }
            return letRest([answer.partition.key], for: surroundings.backoffMilliseconds)
        }
        var own = answer
        // A slice would keep the whole response.
        own.data.records = .bytes(ByteBuffer(bytes: answer.records.readableBytesView))
        cutAside(own.partition, holding: byteCount) { [self, own] () throws(LogError) in try append(own) }
    }

    /// Each cut waits for the disk, and an election brings thousands: others are copied meanwhile, and topics take turns in each queue apart.
    ///
    /// - Parameter start: where the log parts from its leader's. Producers may wait for those, which go on together unless they replay.
    private func cutAside(
        _ partition: Partition, at start: Offset? = nil, holding byteCount: Int = 0,
        _ cut: @escaping @Sendable () throws(LogError) -> Void
    ) {
        let isFree = state.withLock { state in
            guard !state.aside.contains(partition.key) else { return false }
            state.set([partition.key], aside: true)
            state.cuttingByteCount += byteCount
            return true
        }
        guard isFree else { return }
        let (log, name, threads) = (partition.log, partition.topic, surroundings.threads)
        partition.logs.expectCut(of: name, at: log.gap == nil ? start.map { max($0, log.highWatermark) } : nil)
        let work: TurnsByName.Work = { [self] in
            do throws(LogError) { if !state.withLock({ $0.isStopped }) { try cut() } } catch {
                failed(partition, error, byteCount)
            }
            partition.logs.expectCut(of: name, at: nil)
            state.withLock { state in
                state.set([partition.key], aside: false)
                state.cuttingByteCount -= byteCount
            }
            begin()
        }
        let queue = start == nil ? threads.copying.runLong : threads.cutting.run
        // To begin anew may take thousands of segments away; appends hold bytes, and must not wait for that.
        let isLong = log.gap != nil || start.map(log.isSlowToCut) ?? (byteCount == 0 && log.byteCount > 0)
        let isShared = TopicName.kafkasInternalTopics.contains(name.topic)
        let longQueue = isShared ? threads.coordinatorCuts.run : threads.cutting.runLong
        cuts.hand(work, of: "\(name.topic) \(isLong) \(start == nil)", to: isLong ? longQueue : queue)
    }

    private func failed(_ partition: Partition, _ error: LogError, _ byteCount: Int) {
        surroundings.complaints.log(
            .warning, "a replica cannot take what its leader has",
            ["partition": "\(partition.topic)", "leader": "\(source)", "error": "\(error)"], to: surroundings.logger)
        if case .notNow = error { return backOff(partition.key, mayLast: true) }
        backOff(partition.key, mayLast: true, wasted: Int64(byteCount))
    }

    /// These logs end before the leader's begin, or just there: it is asked where that is, and in which epoch.
    private func findStarts(_ answers: [Answer]) {
        guard !answers.isEmpty else { return }
        let behind = Dictionary(answers.map { ($0.partition.topic, ($0.partition, $0.asked)) }) { $1 }
        let request = ListOffsetsRequest(
            replicaID: surroundings.nodeID,
            topics: behind.keys.byTopic.map { name, numbers in
                .init(
                    name: name,
                    partitions: numbers.map { .init(partitionIndex: $0, currentLeaderEpoch: -1, timestamp: -2) })
            })
        state.withLock { $0.connection }?.ask(request) { [self] answer in
            for topic in answer?.topics ?? [] {
                for start in topic.partitions where start.errorCode == .none {
                    let name = TopicPartition(topic: topic.name, partition: start.partitionIndex)
                    guard let (partition, asked) = behind[name] else { continue }
                    cutAside(partition) { [self] () throws(LogError) in
                        try partition.restart(at: start.offset, in: start.leaderEpoch, askedAt: asked)
                        // After a long rest the start would have moved on again.
                        if start.offset > asked.log.offset { state.withLock { $0.backoffs[partition.key] = nil } }
                    }
                }
            }
        }
    }
}
