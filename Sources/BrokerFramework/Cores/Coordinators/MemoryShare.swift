/// What a shard keeps in memory, held against a bound for all shards of its kind on the broker (`coordinator.memory.max.bytes`).
///
/// In bytes, estimated. Only requests are refused: what a log has is loaded, however much it is.
package struct MemoryShare: Sendable {
    /// What room is wanted for; in quarters of the bound, how full the broker may be with it.
    enum Purpose: Int {
        /// More of something large. What is left is for those who ask for little.
        case large = 3
        case small = 4
        /// Groups with members, and transactions: those who are there go on while nobody else is let in.
        case atWork = 5
    }

    /// What takes more is large.
    static let smallByteCount = 16 << 10

    package private(set) var byteCount = 0
    /// Whose request is being decided, or whose write counts now; empty for what the shard does by itself.
    package var owner = ""
    /// What each has taken since there was last room for everything.
    private var taken: [String: Int] = [:]
    var ownByteCount: Int { taken[owner, default: 0] }
    /// The same by group or transactional id: markers and timers, which give it back, work for nobody.
    private var takers: [String: (owner: String, byteCount: Int)] = [:]
    private var isLoaded = false
    /// The least that it has kept since it was loaded.
    private var leastByteCount = 0
    let limit: Int
    private let total: @Sendable (_ byteCount: Int, _ growth: Int?) -> Int

    /// - Parameter total: is told how much this shard keeps, and once it is loaded how much beyond its least; answers how much of
    /// what all keep counts.
    package init(limit: Int = .max, total: @escaping @Sendable (Int, Int?) -> Int = { byteCount, _ in byteCount }) {
        (self.limit, self.total) = (limit, total)
    }

    /// How full the broker counts with more here. One step may take all that a shard has, while its other clients wait: so beyond
    /// what it has loaded, each gets a quarter of the bound, and 128 MiB at least.
    private func sum(with more: Int) -> Int {
        let growth = isLoaded ? byteCount - leastByteCount : nil
        return max(total(byteCount, growth) + more, growth.map { ($0 + more) * Self.shareCount(of: limit) } ?? 0)
    }

    /// Of how many equal parts of a bound one shard may take one.
    package static func shareCount(of limit: Int) -> Int { min(4, limit / (128 << 20)) }

    /// Who has taken little gets in while there is less than half as much again: the room is not all theirs who came first.
    /// A few do beyond that, since groups can grow without asking. At work it may take a part of what is left, which so never ends.
    func hasRoom(for more: Int, _ purpose: Purpose) -> Bool {
        guard more > 0, case let sum = sum(with: more), sum / purpose.rawValue > limit / 4 else { return true }
        let left = limit / 4 - sum / 6
        if purpose == .atWork, ownByteCount + more <= left / 10 { return true }
        return ownByteCount + more <= limit / 2048 && (left >= 0 || taken.count < 16)
    }

    /// What is added from now on is what clients ask for.
    mutating func loaded() { (isLoaded, leastByteCount) = (true, byteCount) }

    mutating func add(_ more: Int, for id: String) {
        guard more != 0 else { return }
        byteCount += more
        leastByteCount = min(leastByteCount, byteCount)
        if sum(with: 0) / Purpose.large.rawValue < limit / 4 {
            if !taken.isEmpty { (taken, takers) = ([:], [:]) }
        } else if isLoaded {
            var taker = takers[id] ?? (owner, 0)
            if !owner.isEmpty { taker.owner = owner }
            taker.byteCount += more
            takers[id] = taker.byteCount > 0 ? taker : nil
            taken[taker.owner] = max(0, taken[taker.owner, default: 0] + more)
        }
    }
}
