import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerReplication
import BrokerWire
import BrokerWorld
import NIOCore
import Synchronization

/// One fetch from its arrival to its answer: reads what there is, and if that is too little, waits once more and again
/// until there is enough or the time is up.
final class FetchOperation: Sendable {
    private let handler: FetchHandler
    private let call: Call<FetchRequest>
    private let plan: FetchSessions.Plan
    private var requests: [FetchSession.Request] { plan.requests }
    /// The follower that asks; negative for a consumer.
    private let replica: (id: NodeID, brokerEpoch: Int64)
    private let rack: String
    private let isolation: Isolation
    private let minBytes: Int
    private let maxBytes: Int
    /// How many the client would take.
    private let askedBytes: Int
    private let deadline: Int64
    private let isHurried = Atomic(false)
    private let waiting = Mutex<Waiting?>(nil)

    /// What must be undone when the wait is over.
    private struct Waiting {
        var waiter: DelayedFetch
        var partitions: [Partition]
        var timer: Timers.Timer
    }

    /// Inlined, so that the plan is not copied.
    @inline(__always)
    init(
        handler: FetchHandler, request: borrowing FetchRequest, call: Call<FetchRequest>, plan: FetchSessions.Plan
    ) {
        askedBytes = max(0, Int(request.maxBytes))
        maxBytes = min(askedBytes, handler.maxResponseByteCount, call.fetchByteCount ?? .max)
        minBytes = min(Int(request.minBytes), maxBytes, Self.fullByteCount)
        replica = (request.follower, request.replicaState.replicaEpoch)
        rack = request.rackID
        isolation = Isolation(rawValue: request.isolationLevel) ?? .readUncommitted
        self.handler = handler
        self.call = call
        self.plan = plan
        // What is written after a login is not for who had it.
        deadline = min(
            call.receivedAt + Int64(max(0, request.maxWaitMs)) * 1_000_000,
            call.peer.loginEnd.load(ordering: .relaxed).multipliedCapped(by: 1_000_000))
    }

    /// The same fetch, of the partitions of its session that are awake by now.
    private init(after earlier: FetchOperation, in session: SharedFetchSession) {
        (handler, call, replica) = (earlier.handler, earlier.call, earlier.replica)
        (rack, isolation, deadline) = (earlier.rack, earlier.isolation, earlier.deadline)
        (minBytes, maxBytes, askedBytes) = (earlier.minBytes, earlier.maxBytes, earlier.askedBytes)
        var plan = earlier.plan
        plan.requests = session.withSession { $0.requests }
        self.plan = plan
    }

    /// More partitions are not read on an event loop: that would take longer than a few milliseconds.
    private static let quickPartitionCount = 1_000

    /// So many are read at once. With more a fetch waits for its turn: hundreds may come together, or be woken by one record.
    private static let cheapPartitionCount = 50

    /// After so many nanoseconds an answer is full: each partition may cost its event loop seeks, and megabytes of indexes.
    private static let longestRead: Int64 = 100_000_000

    /// So much fills an answer: in memory, from a disk that its event loop may have to wait for, or of one partition.
    private static let fullByteCount = 4 << 20

    /// Whether it stays on the thread that has decoded it, as far as it can: many that wait for another one would fill the memory.
    private var isHuge: Bool { requests.count > FetchSessions.maximumPartitionCount }

    private var isOfFollower: Bool { replica.id >= 0 && call.rights.allows(.cluster(.clusterAction)) }

    /// Its session, if partitions may sleep in that.
    private var followed: SharedFetchSession? { replica.id >= 0 && plan.isIncremental ? plan.session : nil }

    /// On the event loop, but for many partitions.
    func attempt() {
        if isHuge, !call.eventLoop.inEventLoop { return read() }
        if requests.count > Self.quickPartitionCount {
            return isOfFollower
                ? handler.threads.runFirst { self.read() }
                : handler.threads.run(for: call.owner, call.unlessAbandoned { self.call.pay(for: self.read) })
        }
        guard call.eventLoop.inEventLoop else { return call.eventLoop.execute { self.attempt() } }
        inTurn { self.call.isWanted ? self.read() : self.judge(Results()) }
    }

    /// Does now what is cheap, and the rest when others have had their turn.
    private func inTurn(_ work: @escaping @Sendable () -> Void) {
        guard requests.count > Self.cheapPartitionCount else { return work() }
        // Producers wait for it.
        if isOfFollower { call.runUnlessCrowded(work) } else { call.takeTurn(work) }
    }

    private func judge(_ results: Results) {
        guard call.isWanted else {
            // The request may have begun a session after the client had left.
            handler.sessions.disconnected(call.peer.id)
            return call.respondNothing()
        }
        let isDue =
            results.byteCount >= minBytes || results.mustAnswer || deadline <= handler.timers.now()
            || results.byteCount > 0 && firstPassedOver(in: results.answers) != nil
            || results.answers.isEmpty && followed == nil
        let awake = followed.map { letSleep(results.answers, in: $0) }
        if isDue || isHurried.load(ordering: .relaxed) || handler.parked.isStopping {
            respond(results)
        } else {
            // The few bytes of a marker set free all that lies behind an open transaction.
            let isHeldBack =
                minBytes > 1 && isolation == .readCommitted
                && results.answers.contains { $0.partition?.lastStableOffset != $0.partition?.highWatermark }
            wait(missing: isHeldBack ? 1 : minBytes - results.byteCount, on: awake ?? results.answers)
        }
    }

    /// Lets the partitions sleep in which the follower is in sync, has everything, and knows it. Answers the others.
    private func letSleep(_ answers: [Answer], in session: SharedFetchSession) -> [Answer] {
        zip(requests, answers).compactMap { wanted, answer in
            if let seen = answer.partition, wanted.fetchOffset == seen.awaitedEnd,
                seen.highWatermark == seen.awaitedEnd,
                !session.withSession({ $0.mustTell(answer.summary, of: answer.key) }),
                seen.partition.isInSync(replica.id)
            {
                session.letSleep(answer.key, seen, in: handler.parked, on: call.eventLoop)
                return nil
            }
            _ = session.withSession { $0.setAsleep(false, answer.key) }
            return answer
        }
    }

    // MARK: Reading

    struct Answer: Sendable {
        var key: FetchSession.Key
        var partition: FetchedPartition?
        var error: PartitionError?
    }

    private struct Results: PartitionAnswers {
        typealias Work = FetchRead

        var answers: [Answer] = []
        /// How many bytes of records may be answered, and how many are.
        var maxBytes = 0
        var byteCount = 0
        /// How much of the answer is in memory, where it stays until the client has taken it.
        var memoryByteCount = 0
        /// How much of it a disk may have to read while it is sent; a seek counts for 64 KiB.
        var diskByteCount = 0
        /// What a follower may get beyond that, half of it for one partition: what is less than others' backlogs does not wait for them.
        var spareByteCount = 0
        var firstWithRecords = Int.max
        /// Whether there is something that must not wait: an error, a diverging log, or the rest of an older segment.
        var mustAnswer = false

        func fit(_ read: inout FetchRead, at index: Int) {
            // A read that goes to another thread is fitted again, and may have been left no bytes the first time.
            let wanted = max(read.maxBytes, read.follower?.spareBytes ?? 0)
            read.follower?.spareBytes = min(wanted, spareByteCount / 2)
            read.maxBytes = min(read.maxBytes, max(0, maxBytes - byteCount))
            read.minOneBatch = index < firstWithRecords
            read.sparesMemory = memoryByteCount > 1 << 20
        }

        /// Leaves out the last records, as far as that is needed for so many more bytes.
        private mutating func makeRoom(for count: Int) {
            for index in answers.indices.reversed() where count > maxBytes - byteCount {
                guard let own = answers[index].partition?.records.byteCount, !spare(own) else { continue }
                byteCount -= own
                answers[index].partition?.records = .none
            }
        }

        /// Answers whether so many bytes may go beyond a full answer.
        private mutating func spare(_ count: Int) -> Bool {
            guard count <= spareByteCount / 2 else { return false }
            spareByteCount -= count
            return true
        }

        /// The same without records: its client asks again.
        var emptied: Results {
            var emptied = self
            (emptied.maxBytes, emptied.spareByteCount, emptied.mustAnswer) = (0, 0, true)
            emptied.makeRoom(for: 0)
            return emptied
        }

        /// The same with no more than so many bytes of records in memory, or one batch.
        func shrunk(to limit: Int) -> Results {
            var (shrunk, left) = (self, limit)
            for (index, answer) in answers.enumerated() {
                guard case .bytes(let bytes)? = answer.partition?.records else { continue }
                var (batches, count) = (RecordBatchSequence(bytes), 0)
                while let more = (try? batches.nextWhole())?.buffer.readableBytes,
                    count + more <= left || count == 0 && index == firstWithRecords
                { count += more }
                // A slice would keep all of it.
                shrunk.answers[index].partition?.records = .bytes(
                    ByteBuffer(bytes: bytes.readableBytesView.prefix(count)))
                shrunk.byteCount -= bytes.readableBytes - count
                left -= count
            }
            shrunk.maxBytes = shrunk.byteCount
            return shrunk
        }

        mutating func note(_ result: consuming Result<FetchedPartition, PartitionError>, at index: Int) {
            switch consume result {
            case .success(var fetched):
                if fetched.isInterrupted { (maxBytes, mustAnswer) = (min(maxBytes, byteCount), true) }
                if fetched.records.byteCount > 0 || fetched.isInterrupted {
                    firstWithRecords = min(firstWithRecords, index)
                }
                // Partitions that are read at the same time do not know of each other.
                let count = fetched.records.byteCount
                if byteCount > 0, count > maxBytes - byteCount, !spare(count) {
                    if index == firstWithRecords { makeRoom(for: count) } else { fetched.records = .none }
                }
                byteCount += fetched.records.byteCount
                if case .bytes = fetched.records {
                    memoryByteCount += fetched.records.byteCount
                } else if !fetched.isRecent {
                    diskByteCount += max(count, 64 << 10)
                }
                memoryByteCount += 16 * (fetched.aborted?.count ?? 0)
                if max(memoryByteCount, diskByteCount) >= fullByteCount { maxBytes = min(maxBytes, byteCount) }
                if fetched.diverging != nil || fetched.preferredReplica != nil || fetched.hasMoreBehind {
                    mustAnswer = true
                }
                answers[index].partition = fetched
            case .failure(let error):
                // Told at once, it would be asked for again at once.
                if !error.isStuck { mustAnswer = true }
                answers[index].error = error
            }
        }
    }

    private func read() {
        let follower = follower
        let nearest = nearest
        var round = PartitionRound(Results(answers: requests.map { Answer(key: $0.key) }, maxBytes: maxBytes), room: 0)
        if follower != nil { round.answers.spareByteCount = 2 << 20 }
        // With many partitions the time counts from the first records on: to get there may take all of it.
        var end =
            requests.count > 1 && requests.count <= Self.quickPartitionCount
            ? handler.timers.now() + Self.longestRead : .max
        var timedByteCount = 0
        for (index, wanted) in requests.enumerated() {
            if round.answers.byteCount > (index % 4 == 3 ? 0 : timedByteCount) {
                timedByteCount = round.answers.byteCount
                let now = handler.timers.now()
                end = min(end, now + Self.longestRead)
                if now > end { round.answers.maxBytes = timedByteCount }
            }
            if wanted.maxBytes > Self.fullByteCount, follower == nil {
                round.answers.maxBytes = min(round.answers.maxBytes, Self.fullByteCount)
            }
            var read = FetchRead(
                offset: wanted.fetchOffset, currentLeaderEpoch: wanted.currentLeaderEpoch,
                lastFetchedEpoch: wanted.lastFetchedEpoch, maxBytes: max(0, Int(wanted.maxBytes)),
                isolation: isolation, follower: follower)
            read.nearest = nearest
            read.follower?.logStart = wanted.logStartOffset
            round.answers.fit(&read, at: index)
            round.ask(for: index) { () throws(PartitionError) in (read, try place(of: wanted.key)) }
        }
        // A huge batch would wait in no budget.
        if round.answers.memoryByteCount > 2 * Self.fullByteCount { round.giveUp() }
        if call.eventLoop.inEventLoop, round.isComplete { return judge(round.answers) }
        let held = Mutex(call.peer.room(for: round.answers.memoryByteCount))
        if held.withLock({ $0 == nil }) { round.giveUp() }
        round.finish(handler.timers, for: call) { results in
            // Or an answer that is larger than all room would be in its own way.
            held.withLock { $0 = nil }
            if self.call.eventLoop.inEventLoop { return self.judge(results) }
            if self.isHuge, results.mustAnswer { return self.respond(results) }
            let room = self.call.peer.room(for: results.memoryByteCount)
            let kept = room == nil ? results.emptied : results
            self.call.runUnlessCrowded { self.inTurn { withExtendedLifetime(room) { self.judge(kept) } } }
        }
    }

    private func place(of key: FetchSession.Key) throws(PartitionError) -> PartitionPlace {
        let place: PartitionPlace
        do throws(PartitionError) {
            if call.version >= 13 {
                place = try handler.partitions.place(of: key.topicID, key.partition)
            } else {
                place = try handler.partitions.place(of: key.topic, key.partition)
            }
        } catch {
            guard error.code == .notLeaderOrFollower, mayReadCopies, let copy = copy(of: key) else {
                // Who has not the right does not learn which topics there are.
                let name = call.version >= 13 ? handler.partitions.metadata.image.topics[key.topicID]?.name : key.topic
                if let name, !call.rights.allows(action(on: name)) { throw PartitionError(.topicAuthorizationFailed) }
                throw error
            }
            place = copy
        }
        guard call.rights.allows(action(on: place.topic.topic)) else { throw PartitionError(.topicAuthorizationFailed) }
        return place
    }

    private func action(on topic: String) -> AuthorizableAction {
        replica.id < 0 ? .topic(.read, topic) : .cluster(.clusterAction)
    }

    /// Since KIP-392 consumers know that they may read from any replica.
    private var mayReadCopies: Bool { replica.id < 0 && call.version >= 11 }

    private func copy(of key: FetchSession.Key) -> PartitionPlace? {
        let id = call.version >= 13 ? key.topicID : handler.metadata.image.topics[key.topic]?.id
        return id.flatMap { handler.partitions.copy(of: $0, key.partition) }
    }

    /// What finds a replica near the consumer, if it says where it is.
    private var nearest: NearestReplica? {
        guard !rack.isEmpty, mayReadCopies, let selector = handler.selector else { return nil }
        return NearestReplica(
            selector: selector, rack: rack, client: call.context, peer: call.peer,
            image: handler.metadata.image, endpoints: handler.endpoints)
    }

    /// Who asks, if that is another broker.
    private var follower: FetchRead.Follower? {
        guard replica.id >= 0 else { return nil }
        let broker = handler.metadata.image.brokers[replica.id]
        let epoch = replica.brokerEpoch
        return FetchRead.Follower(
            id: replica.id,
            isEligible: broker.map { $0.isLive && (epoch == -1 || epoch == $0.epoch) } ?? false,
            isSuperseded: epoch != -1 && epoch < broker?.epoch ?? -1, inSync: handler.inSync)
    }

    // MARK: Waiting

    private func wait(missing: Int, on answers: [Answer]) {
        let partitions = answers.compactMap { $0.partition.map { (partition: $0.partition, end: $0.awaitedEnd) } }
        let waiter = DelayedFetch(id: handler.parked.nextID(), missing: missing, eventLoop: call.eventLoop) {
            // One record may wake thousands.
            self.call.runUnlessCrowded { self.inTurn { self.woken() } }
        }
        let timer = handler.timers.schedule(at: deadline) { waiter.wakeNow() }
        waiting.withLock {
            $0 = Waiting(waiter: waiter, partitions: partitions.map(\.partition), timer: timer)
        }
        handler.parked.add(waiter, of: call.peer, width: answers.count)
        if call.byteCount > FetchHandler.quickByteCount { call.releaseFrame() }
        let isFollower = replica.id >= 0
        for (partition, end) in partitions { partition.add(waiter, thatSaw: end, isFollower: isFollower) }
        followed?.add(waiter, waitingOn: answers.count)
    }

    private func woken() {
        let waiting = waiting.withLock { $0.take() }
        guard let waiting else { return }
        waiting.timer.cancel()
        for partition in waiting.partitions { partition.remove(waiting.waiter) }
        handler.parked.remove(of: call.peer)
        if waiting.waiter.isAbandoned { return call.respondNothing() }
        let next = followed.map { FetchOperation(after: self, in: $0) } ?? self
        next.isHurried.store(waiting.waiter.isHurried, ordering: .relaxed)
        next.attempt()
    }

    // MARK: Answering

    private func respond(_ results: Results) {
        plan.session?.answered()
        // Others will lead by now. Told so, a consumer would ask this broker who does; without a connection it asks another.
        if results.byteCount == 0, replica.id < 0, handler.partitions.standstill.isForsaken.load(ordering: .relaxed),
            results.answers.contains(where: { $0.partition?.partition.isDeserted == true })
        {
            return call.close(.notLeaderOrFollower)
        }
        let share = call.peer.answerByteCount
        if results.memoryByteCount > share, replica.id < 0 { send(results.shrunk(to: share)) } else { send(results) }
    }

    private func send(_ results: Results) {
        if call.isCharged, refuseOverQuota(results.byteCount) { return }
        var response = FetchResponse(sessionID: plan.sessionID)
        var regions: [StorageRegion] = []
        var told = plan.session?.withSession { session in
            let told = results.answers.filter { answer in
                guard !plan.isIncremental || session.mustTell(answer.summary, of: answer.key) else { return false }
                session.told(answer.summary, of: answer.key)
                return true
            }
            if let key = firstPassedOver(in: results.answers) { session.begin(with: key) }
            return told
        }
        // Within a limit of its own the order is the client's affair (KIP-74).
        if results.maxBytes < askedBytes, told == nil, let key = firstPassedOver(in: results.answers) {
            call.peer.passedOver.store(key.hashValue, ordering: .relaxed)
        }
        if plan.rotation > 0 {
            told = Array(results.answers.suffix(plan.rotation) + results.answers.dropLast(plan.rotation))
        }
        for answer in told ?? results.answers { append(answer, to: &response, regions: &regions) }
        call.respond(response, regions: regions)
    }

    /// Answers whether it has.
    private func refuseOverQuota(_ byteCount: Int) -> Bool {
        // What its client's own limits keep small is not little: a few with a backlog would keep a shared quota in debt for good.
        let mayBeFull = byteCount > askedBytes / 2 || requests.contains { byteCount > Int($0.maxBytes) / 2 }
        if call.allowsFetch(of: mayBeFull ? .max : byteCount) { return false }
        if plan.rotation > 0 { call.peer.passedOver.store(requests[0].key.hashValue, ordering: .relaxed) }
        // No session begins: the client asks for the same again, after its wait.
        if !plan.isIncremental { handler.sessions.end(plan.sessionID) }
        call.respond(FetchResponse(sessionID: plan.isIncremental ? plan.sessionID : 0))
        return true
    }

    /// The first partition whose records found no room behind another's. A batch that is larger than its partition's share comes
    /// only where nothing stands before it.
    private func firstPassedOver(in answers: [Answer]) -> FetchSession.Key? {
        var isBehindRecords = false
        for index in answers.indices {
            if answers[index].partition?.records.byteCount ?? 0 > 0 {
                isBehindRecords = true
            } else if isBehindRecords, let fetched = answers[index].partition {
                let end = isolation == .readCommitted ? fetched.lastStableOffset : fetched.awaitedEnd
                if requests[index].fetchOffset < end { return answers[index].key }
            }
        }
        return nil
    }

    private func append(_ answer: Answer, to response: inout FetchResponse, regions: inout [StorageRegion]) {
        let (topicID, topic) = (answer.key.topicID, answer.key.topic)
        let data =
            answer.partition?.send(as: answer.key.partition, toConsumer: replica.id < 0, regions: &regions)
            ?? answer.refusal(call.version)
        if response.responses.last.map({ $0.topicID == topicID && $0.topic == topic }) == true {
            response.responses[response.responses.count - 1].partitions.append(data)
        } else {
            response.responses.append(.init(topic: topic, topicID: topicID, partitions: [data]))
        }
        if call.version >= 16, let leader = answer.error?.leader,
            !response.nodeEndpoints.contains(where: { $0.nodeID == leader.id }),
            let broker = handler.metadata.image.brokers[leader.id],
            let address = handler.endpoints.address(of: broker, for: call.peer)
        {
            response.nodeEndpoints.append(
                .init(nodeID: leader.id, host: address.host, port: Int32(address.port), rack: broker.rack))
        }
    }
}
