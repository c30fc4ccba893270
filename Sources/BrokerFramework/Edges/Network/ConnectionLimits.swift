internal import BrokerPrimitives
internal import NIOCore
internal import Synchronization

/// What one connection may take.
package struct ConnectionLimits: Sendable {
    /// `socket.request.max.bytes`.
    package var maximumFrameByteCount: Int
    /// `queued.max.requests`, per connection.
    package var maximumUnansweredRequests: Int
    /// `connections.max.idle.ms`; nil for no limit.
    package var idleMilliseconds: Int64?

    package init(maximumFrameByteCount: Int, maximumUnansweredRequests: Int, idleMilliseconds: Int64?) {
        self.maximumFrameByteCount = maximumFrameByteCount
        self.maximumUnansweredRequests = maximumUnansweredRequests
        self.idleMilliseconds = idleMilliseconds
    }
}

/// How many connections may be open at a time.
package struct ConnectionMaximum: Sendable {
    /// `max.connections`.
    package var total: Int
    /// `max.connections.per.ip`.
    package var perHost: Int
    /// `max.connections.per.ip.overrides`, by address.
    package var byHost: [String: Int]

    /// A listener that the brokers have to themselves, and how many there may be in all for it.
    package var reserved: (listener: String, total: Int)?

    package init(total: Int, perHost: Int, byHost: [String: Int] = [:]) {
        self.total = total
        self.perHost = perHost
        self.byHost = byHost
    }

    func of(_ host: String) -> Int { byHost.isEmpty ? perHost : byHost[host] ?? perHost }

    func total(on listener: String) -> Int { reserved.flatMap { $0.listener == listener ? $0.total : nil } ?? total }
}

/// What all connections of a server may hold together, at each stage from a request's first byte to its answer's last.
struct ConnectionBudgets {
    /// Frames that have not arrived whole (`HalfReadFrame`).
    let halfRead: InFlightBudget
    /// The same before a login, and large messages of logins: strangers take no room from others.
    let strangers: InFlightBudget
    /// Requests that are not answered yet. Beyond it only modest ones are begun.
    let inHand: InFlightBudget
    /// Answers that wait for earlier ones, and what clients that have left leave behind.
    let held: InFlightBudget
    /// Answers that their clients have not taken (`UntakenAnswers`).
    let untaken: InFlightBudget

    init(limit: Int) {
        (halfRead, inHand) = (InFlightBudget(limit: limit), InFlightBudget(limit: limit))
        strangers = InFlightBudget(limit: min(limit, 64 << 20))
        (held, untaken) = (InFlightBudget(limit: min(limit, 256 << 20)), InFlightBudget(limit: min(limit, 256 << 20)))
    }
}

/// Bytes that are in hand for clients, over all connections; and what counts against each owner.
package final class InFlightBudget: Sendable {
    package let limit: Int
    private let taken = Atomic<Int>(0)
    private let overdrawn = Atomic(0)
    private let credits = Mutex<[String: Int]>([:])

    package init(limit: Int) { self.limit = limit }

    var isExhausted: Bool { taken.load(ordering: .relaxed) >= limit }
    /// Negative if it is overdrawn.
    var room: Int { limit - taken.load(ordering: .relaxed) }
    /// Whether so many halves of it are taken.
    func isUsed(halves: Int) -> Bool { taken.load(ordering: .relaxed) / halves >= limit / 2 }
    func take(_ byteCount: Int) { taken.wrappingAdd(byteCount, ordering: .relaxed) }
    func release(_ byteCount: Int) { taken.wrappingSubtract(byteCount, ordering: .relaxed) }
    /// Whether the caller may go so far beyond the limit, which it may unless others have a quarter more by now.
    func beginOverdraft(_ byteCount: Int) -> Bool {
        if overdrawn.add(byteCount, ordering: .relaxed).oldValue <= limit / 4 { return true }
        endOverdraft(byteCount)
        return false
    }
    func endOverdraft(_ byteCount: Int) { overdrawn.subtract(byteCount, ordering: .relaxed) }

    /// Whether an owner may have more, though others have used up all room: each has an eighth of the limit, eight owners at a time.
    func mayLend(_ byteCount: Int = 1, to owner: String) -> Bool {
        let share = limit / 8
        return credits.withLock { all in
            all[owner, default: 0] + byteCount <= share && all.values.reduce(0) { $0 + min($1, share) } < 8 * share
        }
    }

    /// Whether all owners together have less than the limit.
    var mayLendToAnybody: Bool { credits.withLock { $0.values.reduce(0, +) < limit } }

    package func credit(of owner: String) -> Int { credits.withLock { $0[owner] ?? 0 } }

    /// Counts against an owner for as long as somebody holds it.
    package final class Credit: Sendable {
        private let budget: InFlightBudget
        private let owner: String
        private let byteCount: Int

        package init(_ byteCount: Int, of owner: String, in budget: InFlightBudget) {
            (self.budget, self.owner, self.byteCount) = (budget, owner, byteCount)
            budget.credits.withLock { $0[owner, default: 0] += byteCount }
        }

        deinit {
            budget.credits.withLock { $0.add(-byteCount, to: owner) }
        }
    }
}

/// The connections that are open, and how many each address has.
final class ConnectionCounts: Sendable {
    /// Connections by whose they are.
    private struct Holders {
        private(set) var all: [String: (since: Int, channels: [ObjectIdentifier: (Int, any Channel)])] = [:]
        private(set) var names: [ObjectIdentifier: String] = [:]
        private var addedCount = 0

        /// Who has most, and how many. Of equals the one who came first: a newcomer must have time to log in.
        var greatest: (count: Int, name: String)? {
            all.max { ($0.value.channels.count, $1.value.since) < ($1.value.channels.count, $0.value.since) }
                .map { ($1.channels.count, $0) }
        }

        func count(of name: String) -> Int { all[name]?.channels.count ?? 0 }

        mutating func add(_ channel: any Channel, of name: String) {
            addedCount += 1
            all[name, default: (addedCount, [:])].channels[ObjectIdentifier(channel)] = (addedCount, channel)
            names[ObjectIdentifier(channel)] = name
        }

        @discardableResult
        mutating func remove(_ key: ObjectIdentifier) -> (any Channel)? {
            guard let name = names.removeValue(forKey: key) else { return nil }
            defer { if all[name]?.channels.isEmpty == true { all[name] = nil } }
            return all[name]?.channels.removeValue(forKey: key)?.1
        }

        mutating func evict(oneOf name: String) {
            let oldest = all[name]?.channels.min { $0.value.0 < $1.value.0 }
            if let oldest, let channel = remove(oldest.key) { channel.eventLoop.execute { channel.closeAbruptly() } }
        }
    }

    /// The brokers' own listener counts apart: those who come through a node's console have that node's address.
    private struct Origin: Hashable {
        let host: String
        let isReserved: Bool
    }

    private struct Counts {
        var maximum: ConnectionMaximum
        var all: [ObjectIdentifier: (channel: any Channel, origin: Origin)] = [:]
        var byHost: [Origin: Int] = [:]
        /// Those that have not shown yet who they are, by host; and the others, by owner.
        var strangers = Holders()
        var served = Holders()

        /// The owner who has most, and makes room for others: with more than an eighth of so many, or half where they are few.
        func hoarder(of total: Int) -> String? {
            served.greatest.flatMap { $0.count > max(1, total / 8, min(total / 2, 32)) ? $0.name : nil }
        }
    }

    private let counts: Mutex<Counts>

    init(_ maximum: ConnectionMaximum) { counts = Mutex(Counts(maximum: maximum)) }

    var all: [any Channel] { counts.withLock { $0.all.values.map(\.channel) } }
    var count: Int { counts.withLock { $0.all.count } }

    /// From now on holds for connections to come; those that are open stay.
    func limit(to maximum: ConnectionMaximum) { counts.withLock { $0.maximum = maximum } }

    /// Counts a connection, unless it is one too many. Where there is no room, it takes that of another host's stranger; and a few may
    /// show that they are not the owner's who has most.
    func open(_ channel: any Channel, from host: String, on listener: String) -> Bool {
        let stranger = channel.remoteAddress?.stranger ?? host
        return counts.withLock { counts in
            let total = counts.maximum.total(on: listener)
            let origin = Origin(host: host, isReserved: counts.maximum.reserved?.listener == listener)
            // Those that were evicted count until they are closed.
            let closing = counts.all.count - counts.strangers.names.count - counts.served.names.count
            guard counts.byHost[origin, default: 0] < counts.maximum.of(host) else { return false }
            if counts.all.count >= total, counts.strangers.names.count >= 16 || counts.hoarder(of: total) == nil {
                // What its neighbours in an IPv6 subnet have does not keep it out, while few are being closed.
                let own = min(counts.strangers.count(of: stranger), closing < 16 ? counts.byHost[origin] ?? 0 : .max)
                guard closing < 32, let most = counts.strangers.greatest, most.count > own else { return false }
                // Each of these is its host's only one, and among so few would be pushed out before it has logged in.
                if most.count == 1, counts.strangers.names.count < total / 4, let hoarder = counts.hoarder(of: total) {
                    counts.served.evict(oneOf: hoarder)
                } else {
                    counts.strangers.evict(oneOf: most.name)
                }
            }
            counts.all[ObjectIdentifier(channel)] = (channel, origin)
            counts.byHost[origin, default: 0] += 1
            counts.strangers.add(channel, of: stranger)
            return true
        }
    }

    /// Its client has shown who it is. Answers whether there is room for it.
    func keep(_ key: ObjectIdentifier, of owner: String, on listener: String) -> Bool {
        counts.withLock { counts in
            guard let channel = counts.strangers.remove(key) else { return true }
            let total = counts.maximum.total(on: listener)
            if counts.served.names.count >= total {
                guard let hoarder = counts.hoarder(of: total),
                    counts.served.count(of: hoarder) > counts.served.count(of: owner) + 1
                else {
                    channel.eventLoop.execute { channel.closeAbruptly() }
                    return false
                }
                counts.served.evict(oneOf: hoarder)
            }
            counts.served.add(channel, of: owner)
            return true
        }
    }

    func close(_ key: ObjectIdentifier) {
        counts.withLock { counts in
            counts.strangers.remove(key)
            counts.served.remove(key)
            guard let origin = counts.all.removeValue(forKey: key)?.origin else { return }
            counts.byHost.add(-1, to: origin)
        }
    }
}
