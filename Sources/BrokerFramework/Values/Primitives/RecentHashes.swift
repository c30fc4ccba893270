/// The hashes that were put in lately: the last `capacity` at least, and twice as many at most.
package struct RecentHashes: Sendable {
    private let capacity: Int
    private var (new, old) = (Set<Int>(), Set<Int>())

    package init(capacity: Int) { self.capacity = capacity }

    /// Answers whether it was not there.
    @discardableResult
    package mutating func insert(_ hash: Int) -> Bool {
        if new.count >= capacity { (new, old) = ([], new) }
        let wasOld = old.remove(hash) != nil
        return new.insert(hash).inserted && !wasOld
    }

    package func contains(_ hash: Int) -> Bool { new.contains(hash) || old.contains(hash) }

    /// Answers whether it was there.
    @discardableResult
    package mutating func remove(_ hash: Int) -> Bool { (new.remove(hash) ?? old.remove(hash)) != nil }

    package mutating func removeAll() { (new, old) = ([], []) }
}
