/// The requests under way: at most one per node, with a time limit, and a pause after a failure.
struct OutboundRequests: Sendable {
    /// By node. A pause has no request.
    private var slots: [Int32: (request: CorrelationID?, deadline: Int64)] = [:]
    private var lastCorrelation: UInt64 = 0

    func isReady(_ node: Int32) -> Bool { slots[node] == nil }

    mutating func begin(with node: Int32, deadline: Int64) -> CorrelationID {
        lastCorrelation += 1
        let correlation = CorrelationID(value: lastCorrelation)
        slots[node] = (request: correlation, deadline: deadline)
        return correlation
    }

    /// Ends the request `correlation`: which node it was sent to, nil if it is no longer waited for.
    mutating func end(_ correlation: CorrelationID) -> Int32? {
        guard let index = slots.firstIndex(where: { $0.value.request == correlation }) else { return nil }
        return slots.remove(at: index).key
    }

    mutating func backOff(from node: Int32, until deadline: Int64) { slots[node] = (request: nil, deadline: deadline) }

    /// Forgets lost requests and pauses that are over.
    mutating func expire(now: Int64) { slots = slots.filter { $0.value.deadline > now } }

    /// Forgets everything; answers still to come are ignored.
    mutating func reset() { slots = [:] }

    var nextDeadline: Int64? { slots.values.map { $0.deadline }.min() }
}
