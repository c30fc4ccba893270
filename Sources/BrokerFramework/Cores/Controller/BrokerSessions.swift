package import BrokerModel

/// When the active controller last heard of each broker. A pure value; times are monotonic milliseconds.
package struct BrokerSessions: Sendable {
    private var heardAt: [NodeID: Int64] = [:]
    private var lookedAt: Int64
    private let timeout: Int64

    /// - Parameters:
    ///   - brokers: those that are known to be there: each is given the whole time to say so.
    ///   - timeout: how long a broker may be silent.
    package init(_ brokers: some Sequence<NodeID>, timeoutMilliseconds timeout: Int64, at now: Int64) {
        for broker in brokers { heardAt[broker] = now }
        lookedAt = now
        self.timeout = timeout
    }

    private var intervalMilliseconds: Int64 { max(1, timeout / 8) }

    /// When to ask next for those that are silent.
    package var nextLook: Int64 { lookedAt + intervalMilliseconds }

    /// The same; nil if there is nobody to hear of.
    package var nextDeadline: Int64? { heardAt.isEmpty ? nil : nextLook }

    package mutating func heard(from broker: NodeID, at now: Int64) {
        if heardAt.isEmpty { lookedAt = now }
        heardAt[broker] = now
    }

    /// The brokers that have been silent for too long. Their sessions end with that.
    ///
    /// What they said while this process did not run, stopped or starved, is still to be read: such time does not count.
    package mutating func silent(at now: Int64) -> [NodeID] {
        let slept = now - lookedAt - 2 * intervalMilliseconds
        if slept > 0 { heardAt = heardAt.mapValues { $0 + slept } }
        lookedAt = now
        let silent = heardAt.filter { now - $0.value > timeout }.keys.sorted()
        for broker in silent { heardAt[broker] = nil }
        return silent
    }
}
