/// The fetch sessions of a broker: at most so many, with so many partitions in all, the least useful making room for more
/// useful ones.
///
/// `Session` is what the owner keeps for each; the cache decides only who stays.
package struct FetchSessionCache<Session: Sendable>: Sendable {
    private struct Entry: Sendable {
        var session: Session
        var size: Int
        /// A follower's session is never driven out by a consumer's.
        var isPrivileged: Bool
        var lastUsed: Int64
        var created: Int64
    }

    /// A session that was idle for this long makes room for any other.
    package static var evictableAfterMilliseconds: Int64 { 120_000 }

    private let slots: Int
    private let partitionLimit: Int
    private var partitionCount = 0
    private var entries: [Int32: Entry] = [:]
    /// For whom no room was found last, and for how long that is believed: Java's consumers ask again with each fetch.
    private var refused = (rank: (0, 0), until: Int64.min)

    package init(slots: Int, partitionLimit: Int = 1_000_000) {
        self.slots = slots
        self.partitionLimit = partitionLimit
    }

    package var count: Int { entries.count }

    /// The session of that id; notes that it is in use.
    package mutating func use(_ id: Int32, now: Int64) -> Session? {
        entries[id]?.lastUsed = now
        return entries[id]?.session
    }

    /// Notes that a session has so many partitions now. If there is no room for them, the session ends.
    ///
    /// - Returns: whether there is such a session now.
    package mutating func resize(_ id: Int32, to size: Int) -> Bool {
        guard let old = entries[id]?.size else { return false }
        guard partitionCount - old + size <= partitionLimit || size <= old else {
            remove(id)
            return false
        }
        partitionCount += size - old
        entries[id]?.size = size
        return true
    }

    /// The session of that id, without noting that it is in use.
    package subscript(id: Int32) -> Session? { entries[id]?.session }

    package mutating func remove(_ id: Int32) {
        if let entry = entries.removeValue(forKey: id) { partitionCount -= entry.size }
    }

    /// Takes in a new session if there is room or a less useful one that can go; answers its id, 0 if not taken in.
    ///
    /// - Parameter now: monotonic milliseconds.
    package mutating func admit(
        size: Int, isPrivileged: Bool, now: Int64, generator: inout some RandomNumberGenerator,
        make: () -> Session
    ) -> Int32 {
        guard size > 0, slots > 0, size <= partitionLimit else { return 0 }
        while entries.count >= slots || partitionCount + size > partitionLimit {
            guard let victim = victim(size: size, isPrivileged: isPrivileged, now: now) else { return 0 }
            remove(victim)
        }
        var id: Int32 = 0
        while id == 0 || entries[id] != nil { id = Int32(truncatingIfNeeded: generator.next() & 0x7FFF_FFFF) }
        entries[id] = Entry(session: make(), size: size, isPrivileged: isPrivileged, lastUsed: now, created: now)
        partitionCount += size
        return id
    }

    /// The idlest session that has been idle for long, else the smallest one that counts for less than the new one
    /// and had its time.
    private mutating func victim(size: Int, isPrivileged: Bool, now: Int64) -> Int32? {
        let rank = (isPrivileged ? 1 : 0, size)
        guard now > refused.until || rank > refused.rank,
            let idle = entries.min(by: { ($0.value.lastUsed, $0.key) < ($1.value.lastUsed, $1.key) })
        else { return nil }
        let keptUntil = idle.value.lastUsed + Self.evictableAfterMilliseconds
        if now > keptUntil { return idle.key }
        let evictable = entries.lazy.filter { _, entry in
            if isPrivileged != entry.isPrivileged { return isPrivileged }
            return size > entry.size && now - entry.created > Self.evictableAfterMilliseconds
        }
        let least = evictable.map { ($1.isPrivileged ? 1 : 0, $1.size, $0) }.min(by: <)
        if least == nil { refused = (rank, min(keptUntil, now + 1000)) }
        return least?.2
    }
}
