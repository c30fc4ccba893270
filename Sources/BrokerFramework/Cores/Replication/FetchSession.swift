package import BrokerModel

/// The partitions a consumer or follower fetches from, remembered between its fetches (KIP-227).
///
/// A client names its partitions once; afterwards it sends only what changed and is told only what changed.
/// A pure value: what a session remembers about a partition changes with `update` and `told` alone.
package struct FetchSession: Sendable {
    /// How a client names a partition: by the topic's id since version 13, by its name before.
    package struct Key: Hashable, Sendable {
        package var topicID: TopicID
        package var topic: String
        package var partition: PartitionIndex

        package init(topicID: TopicID, topic: String, partition: PartitionIndex) {
            self.topicID = topicID
            self.topic = topic
            self.partition = partition
        }
    }

    /// What a client wants of a partition.
    package struct Request: Hashable, Sendable {
        package var key: Key
        package var currentLeaderEpoch: LeaderEpoch
        package var fetchOffset: Offset
        package var lastFetchedEpoch: LeaderEpoch
        package var maxBytes: Int32
        /// Where the copy of a follower begins.
        package var logStartOffset: Offset

        package init(
            key: Key, currentLeaderEpoch: LeaderEpoch, fetchOffset: Offset, lastFetchedEpoch: LeaderEpoch,
            maxBytes: Int32, logStartOffset: Offset = -1
        ) {
            self.key = key
            self.currentLeaderEpoch = currentLeaderEpoch
            self.fetchOffset = fetchOffset
            self.lastFetchedEpoch = lastFetchedEpoch
            self.maxBytes = maxBytes
            self.logStartOffset = logStartOffset
        }
    }

    /// What an answer says of a partition, as far as it decides whether it must be said.
    package struct Answer: Hashable, Sendable {
        package var hasRecords: Bool
        package var highWatermark: Offset
        package var logStartOffset: Offset
        /// An error, a diverging epoch or a preferred replica, which are always told.
        package var mustTell: Bool

        package init(hasRecords: Bool, highWatermark: Offset, logStartOffset: Offset, mustTell: Bool) {
            self.hasRecords = hasRecords
            self.highWatermark = highWatermark
            self.logStartOffset = logStartOffset
            self.mustTell = mustTell
        }
    }

    private struct Cached: Sendable {
        var request: Request
        var toldHighWatermark: Offset = -1
        var toldLogStartOffset: Offset = -1
    }

    /// Whether the client names topics by id. A session never changes that.
    package let usesTopicIDs: Bool
    /// The epoch the client's next fetch must carry.
    package private(set) var nextEpoch: Int32 = 1
    private var cached: [Cached] = []
    private var index: [Key: Int] = [:]
    /// Where the next answer begins, so that partitions with much to tell do not starve those behind them.
    private var start = 0
    /// The positions of those that are not asleep; nil while none ever was.
    private var awake: Set<Int>?
    /// How far the round over those that sleep has come, and when, in milliseconds.
    private var round: (position: Int, at: Int64) = (0, 0)

    package init(usesTopicIDs: Bool, requests: [Request]) {
        self.usesTopicIDs = usesTopicIDs
        update(adding: requests, forgetting: [])
    }

    package var count: Int { cached.count }

    /// Takes over what an incremental fetch adds, changes and forgets.
    package mutating func update(adding requests: [Request], forgetting keys: [Key]) {
        for request in requests {
            if let position = index[request.key] {
                // A follower drops an answer that is of another epoch than it knows by then.
                if request.currentLeaderEpoch != cached[position].request.currentLeaderEpoch {
                    cached[position].toldHighWatermark = -1
                }
                cached[position].request = request
            } else {
                index[request.key] = cached.count
                cached.append(Cached(request: request))
            }
            if awake != nil { setAsleep(false, request.key) }
        }
        guard !keys.isEmpty else { return }
        let (forgotten, stayingAwake) = (Set(keys), awake?.map { cached[$0].request.key })
        // Anew: sessions are bounded by the partitions that they have, not by those that they had.
        cached = cached.filter { !forgotten.contains($0.request.key) }
        index = Dictionary(minimumCapacity: cached.count)
        for (position, partition) in cached.enumerated() { index[partition.request.key] = position }
        start = cached.isEmpty ? 0 : start % cached.count
        awake = stayingAwake.map { Set($0.compactMap { index[$0] }) }
    }

    /// Moves to the next epoch; after 2³¹−1 comes 1.
    package mutating func advanceEpoch() { nextEpoch = nextEpoch == .max ? 1 : nextEpoch + 1 }

    /// The partitions that are awake, in the order in which the next answer looks at them.
    package var requests: [Request] {
        if let awake { return awake.map { ($0 - start + count) % count }.sorted().map(request(behindStart:)) }
        var all: [Request] = []
        all.reserveCapacity(cached.count)
        for position in start..<cached.count { all.append(cached[position].request) }
        for position in 0..<start { all.append(cached[position].request) }
        return all
    }

    private func request(behindStart distance: Int) -> Request { cached[(start + distance) % count].request }

    package var awakeCount: Int { awake?.count ?? count }

    /// A partition that sleeps is not among the `requests`, until it is woken or its client names it. Answers whether that is a change.
    @discardableResult
    package mutating func setAsleep(_ isAsleep: Bool, _ key: Key) -> Bool {
        guard let position = index[key] else { return false }
        if isAsleep, awake == nil { awake = Set(cached.indices) }
        return isAsleep ? awake?.remove(position) != nil : awake?.insert(position).inserted == true
    }

    /// Those that sleep and are to be looked at all the same: so many that each is, once in a `period` of milliseconds.
    package mutating func dueSleepers(at now: Int64, period: Int64) -> [Request] {
        guard let awake, count > 0 else { return [] }
        let passed = min(max(0, now - round.at), period)
        let due = round.position..<round.position + Int((Int64(count) * passed + period - 1) / period)
        round = (due.upperBound % count, now)
        return due.map { $0 % count }.filter { !awake.contains($0) }.map { cached[$0].request }
    }

    /// Whether an incremental answer would have to mention the partition.
    package func mustTell(_ answer: Answer, of key: Key) -> Bool {
        guard let position = index[key] else { return true }
        return answer.mustTell || answer.hasRecords || answer.highWatermark != cached[position].toldHighWatermark
            || answer.logStartOffset != cached[position].toldLogStartOffset
    }

    /// Notes what was told of a partition.
    package mutating func told(_ answer: Answer, of key: Key) {
        guard let position = index[key] else { return }
        // After an error the next answer speaks of the partition again, even if nothing changed.
        cached[position].toldHighWatermark = answer.mustTell ? -1 : answer.highWatermark
        cached[position].toldLogStartOffset = answer.logStartOffset
        if answer.hasRecords { start = (position + 1) % cached.count }
    }

    /// Lets the next answer look at this partition first.
    package mutating func begin(with key: Key) { start = index[key] ?? start }
}
