internal import BrokerController
internal import BrokerMetadata
internal import BrokerModel
internal import BrokerPrimitives
internal import BrokerWire
internal import Logging

/// What a node has of the controller while it leads: the metadata as decided, which may be ahead of what is committed, and
/// the replies that wait for that.
struct ActiveController {
    private(set) var controller: Controller
    /// Which of the brokers are there.
    var sessions: BrokerSessions
    /// Replies that wait for the records below `end` to be committed.
    private var parked: [(end: Offset, answer: (KafkaError?) -> Void)] = []
    private var balanceDue: Int64
    private var leaderlessDue: Int64
    /// Whether a broker has come or gone since ``elections(at:_:)`` was last asked.
    private var haveBrokersChanged = true
    private var committedEnd: Offset
    /// Since when it has listened without a pause.
    private var awakeSince: Int64

    /// - Parameters:
    ///   - controller: on the committed image.
    ///   - now: in monotonic milliseconds.
    init(_ controller: Controller, at now: Int64) {
        (self.controller, awakeSince) = (controller, now)
        self.controller.running = Set(controller.image.brokers.keys)
        let config = controller.settings.config
        // Its own may be a former process's, and this one take long to recover.
        sessions = BrokerSessions(
            controller.image.brokers.keys.filter { $0 != config.nodeID || controller.image.brokers.count > 1 },
            timeoutMilliseconds: config.long("broker.session.timeout.ms"), at: now)
        committedEnd = controller.image.offset + 1
        balanceDue = now.later(by: Self.balanceInterval(config))
        leaderlessDue = now.later(by: config.long("unclean.leader.election.interval.ms"))
    }

    /// Notes whether a broker that is still there goes before the end of its session.
    mutating func note(_ broker: NodeID, isSuspect: Bool) {
        if !isSuspect { controller.suspects.remove(broker) }
        if isSuspect, controller.image.isThere(broker) { controller.suspects.insert(broker) }
    }

    /// Notes when nodes have last fetched the metadata.
    mutating func note(fetchTimes: [NodeID: Int64], at now: Int64) {
        let patience = controller.settings.config.long("broker.session.timeout.ms")
        if now - sessions.nextLook > patience / 8 { awakeSince = now }
        var running = Set(controller.image.brokers.keys.filter { fetchTimes[$0] ?? .min >= now - patience })
        if now - awakeSince <= patience / 3 { running.formUnion(controller.running) }
        let ended = exchange(&controller.running, with: running).subtracting(running)
        if !ended.allSatisfy(controller.image.isThere) { leaderlessDue = .min }
    }

    private static func balanceInterval(_ config: BrokerConfig) -> Int64 {
        config.long("leader.imbalance.check.interval.seconds").multipliedCapped(by: 1000)
    }

    /// When to ask next for silent brokers and for ``elections(at:_:)``: at once for one that is awaited, with nobody to hear of.
    var nextDeadline: Int64? {
        controller.image.brokers.count > 1
            ? sessions.nextLook : sessions.nextDeadline ?? (leaderlessDue == .min ? 0 : nil)
    }

    /// The elections that nothing but time brings about. To be asked now and then.
    mutating func elections(at now: Int64, _ logger: Logger) -> [MetadataRecord] {
        let config = controller.settings.config
        let isWanted = leaderlessDue == .min
        // So long replicas have to tell where their logs end.
        if exchange(&haveBrokersChanged, with: false) || isWanted { leaderlessDue = now.later(by: 15_000) }
        if isWanted, case let elections = controller.electLeaderless(), !elections.isEmpty { return elections }
        if now >= leaderlessDue {
            leaderlessDue = now.later(by: config.long("unclean.leader.election.interval.ms"))
            for broker in controller.awaitedBrokers.sorted() {
                logger.warning(
                    "partitions have no leader until a node has recovered its logs; stop it if it hangs, unregister it if it is no broker any more",
                    metadata: ["broker": "\(broker)"])
            }
            return controller.electLeaderless(isPatient: false)
        }
        guard now >= balanceDue else { return [] }
        let elections = config.flag("auto.leader.rebalance.enable") ? controller.balanceLeaders() : []
        if elections.count < Controller.maximumBalancedCount {
            balanceDue = now.later(by: Self.balanceInterval(config))
        }
        return elections
    }

    /// Takes up what was decided.
    mutating func decided(_ records: [MetadataRecord]) throws(MetadataError) {
        var image = controller.image
        var delta = MetadataDelta()
        for record in records { try image.apply(record, to: &delta) }
        controller.image = image
        if delta.brokersChanged { haveBrokersChanged = true }
        // Who allows unclean elections is waiting for one.
        for case .config(let config) in records where config.name == "unclean.leader.election.enable" {
            leaderlessDue = .min
        }
    }

    /// The log ends at `end` now.
    mutating func appended(to end: Offset) { controller.image.offset = end - 1 }

    /// Calls `answer` when everything decided so far is committed, or with the error that keeps it from that.
    mutating func whenCommitted(_ answer: @escaping (KafkaError?) -> Void) {
        let end = controller.image.offset + 1
        guard end > committedEnd else { return answer(nil) }
        parked.append((end, answer))
    }

    mutating func committed(below end: Offset) {
        committedEnd = end
        let due = parked.prefix { $0.end <= end }
        parked.removeFirst(due.count)
        for parked in due { parked.answer(nil) }
    }

    /// What was decided may be committed or not: another node knows.
    mutating func fail(_ error: KafkaError) {
        for parked in parked { parked.answer(error) }
        parked = []
    }
}
