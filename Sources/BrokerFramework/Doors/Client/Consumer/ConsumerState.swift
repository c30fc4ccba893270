import BrokerModel

/// What a consumer knows about one partition it reads.
struct PartitionReading: Sendable {
    enum Position: Sendable, Hashable {
        /// Still to be asked for.
        case unresolved(SeekPosition)
        /// Where the group left it; still to be asked for.
        case committed
        /// Before or behind what was given out in a transaction of which it is not known to have been committed; the group's offset tells.
        case undecided(Range<Offset>, mark: String)
        /// None, and no policy to find one.
        case missing
        /// In a topic whose name this one has now. It is left at the next poll: until then seeks and commits mean the old one.
        case replaced(by: TopicID)
        case offset(Offset)
    }

    var position: Position
    /// Another one with every seek, so that what was fetched before it is known as stale.
    private(set) var generation: Int
    /// The one with which the consumer was given the partition.
    let firstGeneration: Int
    /// Of the batch that led to the position, by which a leader tells that its log was cut (KIP-320); -1 after a seek.
    var lastEpoch: LeaderEpoch = -1
    var isPaused = false
    /// Of the topic that the position is in; nil until a leader has served it.
    var topicID: TopicID?
    var formerTopicID: TopicID?
    /// How many rebalances keep it from being read just now.
    var holdCount = 0
    /// What the group knows to be done, if that is known.
    var committed: Offset?
    /// Fetched, and not given out yet. Nothing more is fetched while it is there: that bounds the memory.
    var fetched: FetchedRecords?
    /// Higher than those of partitions whose last records came earlier.
    var turn = 0
    /// A fetch for it is under way.
    var isFetching = false
    /// When that, or the last one, began, on the monotonic clock.
    var fetchBegan: Int64 = 0
    /// Nothing is fetched before, on the monotonic clock.
    var notBefore: Int64 = .min
    /// Of asking for its position or its records; nil once that has succeeded.
    var failures: FailedTries?
    /// The replica that the leader has sent it to, and until when, on the monotonic clock; nil to read from the leader.
    var nearest: (node: NodeID, until: Int64)?
    /// From the last fetch; nil before the first.
    var highWatermark: Offset?

    /// Whether records may be given out.
    var isReadable: Bool { !isPaused && holdCount == 0 }

    /// The offset of the next record to be given out; nil while that is still to be found out.
    var nextOffset: Offset? {
        if let fetched { return fetched.position }
        if case .offset(let offset) = position { return offset }
        return nil
    }

    mutating func seek(_ new: SeekPosition, generation: Int) {
        let position: Position = if case .offset(let offset) = new { .offset(offset) } else { .unresolved(new) }
        go(to: position, generation: generation)
    }

    mutating func go(to new: Position, generation: Int) {
        self.generation = generation
        fetched = nil
        isFetching = false
        position = new
        lastEpoch = -1
    }
}
