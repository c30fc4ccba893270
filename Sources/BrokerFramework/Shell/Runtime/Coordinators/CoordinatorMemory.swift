internal import BrokerCoordinators
internal import BrokerMetadata
internal import BrokerWorld
internal import Logging
internal import Synchronization

/// Sums up what all shards of one kind keep in memory, and tells the operator when room runs out. Safe on any thread.
final class CoordinatorMemory: Sendable {
    private let kind: String
    private let limit: Int
    private let logger: Logger
    private let total = Atomic(0)
    /// What was loaded beyond the bound, as when another broker's shards are taken over. It takes no room from those at work.
    private let excess = Atomic(0)
    private let isTold = Atomic(false)
    /// What each shard keeps beyond its least.
    private let growths = Mutex<[ObjectIdentifier: Int]>([:])

    /// A shard's part of the sum, which goes with the shard.
    private final class Part: Sendable {
        let memory: CoordinatorMemory
        let byteCount = Atomic(0)
        let isTold = Atomic(false)

        init(of memory: CoordinatorMemory) { self.memory = memory }

        deinit { _ = set(0, growth: 0) }

        func set(_ new: Int, growth: Int?) -> Int {
            let more = new - byteCount.exchange(new, ordering: .relaxed)
            if more != 0 {
                memory.growths.withLock { [id = ObjectIdentifier(self)] in $0[id] = new > 0 ? growth : nil }
            }
            if let growth, growth * MemoryShare.shareCount(of: memory.limit) > memory.limit / 3 * 2,
                !isTold.exchange(true, ordering: .relaxed)
            {
                memory.warn(of: "one partition's share of ", byteCount: new)
            }
            return memory.add(more, isLoaded: growth != nil)
        }
    }

    /// - Parameter kind: what is kept, in the plural.
    init(of kind: String, _ config: BrokerConfig, logger: Logger) {
        (self.kind, self.logger) = (kind, logger)
        limit = config.int("coordinator.memory.max.bytes", byDefaultAtMost: Machine.usableByteCount / 6)
    }

    /// For one more shard.
    func makeShare() -> MemoryShare {
        let part = Part(of: self)
        return MemoryShare(limit: limit) { part.set($0, growth: $1) }
    }

    /// How much of the bound all shards keep, or one of its own share if that is more.
    var ratio: Double {
        let growth = growths.withLock { $0.values.max() ?? 0 }
        let counted = max(total.load(ordering: .relaxed), growth * MemoryShare.shareCount(of: limit))
        return Double(counted) / Double(max(limit, 1))
    }

    private func add(_ more: Int, isLoaded: Bool) -> Int {
        let sum = total.add(more, ordering: .relaxed).newValue
        let beyond = max(0, sum - limit)
        if !isLoaded { excess.store(beyond, ordering: .relaxed) }
        if sum < limit / 2 { isTold.store(false, ordering: .relaxed) }
        if sum > limit / 3 * 2, !isTold.exchange(true, ordering: .relaxed) { warn(byteCount: sum) }
        return sum - excess.min(beyond, ordering: .relaxed).newValue
    }

    private func warn(of part: String = "", byteCount: Int) {
        logger.warning(
            "\(kind) take most of \(part)coordinator.memory.max.bytes, and new ones will be refused; raise it, or let them expire sooner",
            metadata: ["bytes": "\(byteCount)", "limit": "\(limit)"])
    }
}
