internal import NIOCore

/// Work in the order in which it came, but each owner has one place at a time, however much it brings.
package struct FairQueue: Sendable {
    package typealias Work = @Sendable () -> Void

    private var places: CircularBuffer<(owner: String?, work: Work)> = .init(initialCapacity: 1)
    /// Has every owner that has a place.
    private var behind: [String: CircularBuffer<Work>] = [:]
    package private(set) var count = 0
    /// How long the first place has been served, in nanoseconds.
    private var served: Int64 = 0

    package init() {}

    package var first: (owner: String?, work: Work)? { places.first }

    /// Answers whether it is the only one. What is nobody's always gets a place.
    @discardableResult
    package mutating func append(_ work: @escaping Work, of owner: String?) -> Bool {
        count += 1
        if let owner {
            if behind[owner]?.append(work) != nil { return false }
            behind[owner] = CircularBuffer(initialCapacity: 1)
        }
        places.append((owner, work))
        return count == 1
    }

    /// - Parameter taken: how many nanoseconds that work has taken, if that is known. Its owner then stays first for 5 ms, less if many wait: or each
    ///   of a thousand small pieces would wait for a large one of another's.
    @discardableResult
    package mutating func popFirst(after taken: Int64 = 0) -> Work? {
        guard let (owner, work) = places.popFirst() else { return nil }
        count -= 1
        if count == 0, places.capacity > 16 { self = FairQueue() }
        let sum = exchange(&served, with: 0) + taken
        guard let owner else { return work }
        guard let next = behind[owner]?.popFirst() else {
            behind[owner] = nil
            return work
        }
        if taken > 0, sum < 50_000_000 / max(10, places.count) {
            served = sum
            places.prepend((owner, next))
        } else {
            places.append((owner, next))
        }
        return work
    }
}
