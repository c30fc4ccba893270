internal import NIOCore

/// Work in the order in which it came, but each owner has one place at a time, however much it brings.
package struct FairQueue: Sendable {
    package typealias Work = @Sendable () -> Void

    private var places: CircularBuffer<(owner: String?, work: Work)> = .init(initialCapacity: 1)
    /// Has every owner that has a place.
    private var behind: [String: CircularBuffer<Work>] = [:]
    package private(set) var count = 0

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

    @discardableResult
    package mutating func popFirst() -> Work? {
        guard let (owner, work) = places.popFirst() else { return nil }
        count -= 1
        if count == 0, places.capacity > 16 { self = FairQueue() }
        guard let owner else { return work }
        if let next = behind[owner]?.popFirst() { places.append((owner, next)) } else { behind[owner] = nil }
        return work
    }
}
