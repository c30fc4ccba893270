import BrokerModel
import BrokerNetwork

extension ReplicaFetcher {
    /// What is known of the partitions, and of the connection over which they are asked for.
    struct State {
        var partitions: [Key: Partition] = [:]
        /// Those that the next request looks at: of the others the leader's session has what is true.
        var stirred: Set<Key> = []
        /// When it was all, in the timers' nanoseconds. Nothing says when a log fails, or its own retention has been at work.
        var allStirredAt: Int64 = 0
        /// Those that are not to be asked for now, and until when, in the timers' nanoseconds.
        var resting: [Key: Int64] = [:]
        /// The same by those times, each of which has a timer: a request does not look at who rests.
        var restEnds: [Int64: [Key]] = [:]
        /// Those whose logs are being cut or flushed, or begun with many others, and that are not asked for meanwhile.
        var aside: Set<Key> = []
        /// Of the records that wait for such cuts.
        var cuttingByteCount = 0
        /// For how many milliseconds those have rested last whose last answer was an error.
        var backoffs: [Key: Int64] = [:]
        /// Until when the records that could not be taken have used up their share of the line, in the timers' milliseconds.
        var wasteMadeUpAt = Int64.min
        /// Those that may have records which count only once they are on the disk.
        var unflushed: Set<Key> = []
        /// Throttled ones that had all that was committed. They do not rest: their leader, and its producers, wait for them.
        var caughtUp: Set<Key> = []
        /// By which request each got records last, where the leader keeps no session that lets them take turns (KIP-74).
        var served: [Key: Int] = [:]
        var connection: OutboundConnection?
        /// Takes its place when it is closed.
        var spare: OutboundConnection?
        /// Whether something is under way that begins the next request.
        var isBusy = false
        var requestCount = 0
        /// The request that the leader may hold back, by its number.
        var unanswered: Int?
        /// Whether a partition was added since the last request.
        var hasNew = false
        /// How many answers in a row had nothing new.
        var emptyCount = 0
        var isStopped = false
        var session = Session()

        /// To name so many anew would hold them all up for longer than a new one waits for `replica.fetch.wait.max.ms`.
        var isWide: Bool { partitions.count > 5_000 }

        func isLeftOut(_ key: Key) -> Bool { resting[key] != nil || aside.contains(key) }

        mutating func set(_ keys: [Key], aside isAside: Bool) {
            if isAside { aside.formUnion(keys) } else { aside.subtract(keys) }
            stirred.formUnion(keys)
        }

        /// Those that a request looks at. The leader opens the logs of all that are new to it before it answers, so a session
        /// grows by 2,000 at a time, and by one of each topic.
        mutating func takeStirred() -> Set<Key> {
            guard session.epoch > 0, stirred.count > 2_000 else { return exchange(&stirred, with: []) }
            let new = stirred.filter { session.told[$0] == nil && partitions[$0] != nil && !isLeftOut($0) }
            var topics: Set<TopicID> = []
            let later = new.dropFirst(2_000).filter { !topics.insert($0.topic).inserted }
            return exchange(&stirred, with: Set(later)).subtracting(later)
        }

        /// From where a request asks for a partition; nil if it does not. Notes whether the next one has to look again.
        mutating func end(of key: Key, maxWait: inout Int32) -> Partition.FollowedEnd? {
            guard let partition = partitions[key], !isLeftOut(key) else { return nil }
            // It was added just now, and is flushed before the next request.
            let isEarly = unflushed.contains(key) && partition.unflushedEnd != nil
            if isEarly { maxWait = 0 }
            if !partition.secureStart() || isEarly || partition.isUnsettled { stirred.insert(key) }
            if isEarly { return nil }
            let end = partition.followedEnd
            if end == nil { partitions[key] = nil }
            return end
        }
    }

    /// What the leader knows already.
    struct Session {
        var id: Int32 = 0
        var epoch: Int32 = 0
        var told: [Key: Partition.FollowedEnd] = [:]
    }
}
