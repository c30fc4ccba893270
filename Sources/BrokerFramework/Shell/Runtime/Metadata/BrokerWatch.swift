internal import BrokerMetadata
package import BrokerModel
package import BrokerNetwork
internal import BrokerPrimitives
internal import BrokerWire
package import BrokerWorld
internal import NIOCore
internal import Synchronization

/// Notices at once when the process of another broker ends, and not only when it has been silent for long: this node has a
/// connection to each of them, which breaks then, and the machine refuses another one. One that does not run any more, or is cut
/// off, does not answer on it, and is not heard in the metadata quorum either.
///
/// The active controller names new leaders by this, and clients are not sent to who is gone. Safe on any thread.
package final class BrokerWatch: Sendable {
    /// A broker from a registration to the next.
    package struct Life: Hashable, Sendable {
        package var broker: NodeID
        package var epoch: Int64
    }

    /// What is known of one.
    private struct Watched {
        let life: Life
        var endpoint: Endpoint
        var connection: OutboundConnection?
        var pulse: AnswerPulse?
        /// When it closed its connection, if it has not taken another; in nanoseconds.
        var awaySince: Int64?
        /// Whether its process has ended.
        var isGone = false
        /// Whether it has taken a connection. Refusals before that mean nothing: Kafka's brokers register first and listen then, and
        /// from a controller their address may lead elsewhere.
        var wasReached = false
    }

    private struct State {
        var watched: [NodeID: Watched] = [:]
        /// Until when clients are still told of those that are fenced now, in nanoseconds.
        var left: [NodeID: Int64] = [:]
        var whenGone: (@Sendable (Life) -> Void)?
        var isStopped = false

        subscript(life: Life) -> Watched? { watched[life.broker].flatMap { $0.life == life ? $0 : nil } }
        var isAnyAway: Bool { watched.values.contains { $0.awaySince != nil } }
    }

    private let nodeID: NodeID
    private let listener: String?
    private let configuration: OutboundConfiguration
    private let timers: Timers
    /// For how long a broker may say nothing; nil where only those whose processes end are missed.
    private let longestSilenceMilliseconds: Int64?
    private let beat = Mutex<Timers.Timer?>(nil)
    private let state = UnfairMutex(State())
    /// The state's, where reading it costs nothing.
    private let isAnyAway = Atomic(false)

    /// - Parameters:
    ///   - listener: the name of the listener that brokers use among themselves; nil where none is chosen.
    ///   - configuration: with a single event loop.
    ///   - longestSilence: how long a broker may say nothing at most, in milliseconds, whatever is usual; nil if nobody asks.
    package init(
        nodeID: NodeID, listener: String? = nil, configuration: OutboundConfiguration, timers: Timers,
        longestSilence: Int64? = nil
    ) {
        self.nodeID = nodeID
        self.listener = listener
        longestSilenceMilliseconds = longestSilence
        self.configuration = configuration
        self.timers = timers
    }

    /// Those whose processes have ended, and that the metadata still counts on.
    package var gone: Set<Life> { state.withLock { Set($0.watched.values.filter(\.isGone).map(\.life)) } }

    /// Whether any broker has closed its connection.
    package var isAnyoneAway: Bool { isAnyAway.load(ordering: .relaxed) }

    /// Whether a broker has just closed its connection: clients need not be sent there before it takes another.
    package func isAway(_ broker: NodeID) -> Bool {
        guard isAnyoneAway, let since = state.withLock({ $0.watched[broker]?.awaySince }) else { return false }
        return timers.now() - since < Self.longestDoubt
    }

    /// In nanoseconds. If the controller counts on a broker for longer than that, it may be this node alone that cannot reach it.
    private static let longestDoubt: Int64 = 3_000_000_000

    /// Whether a broker was counted on until a moment ago. librdkafka is still told of it: when it has to forget a broker, it forgets
    /// for a second who leads that broker's partitions now.
    package func hasJustLeft(_ broker: NodeID) -> Bool {
        state.withLock { $0.left[broker].map { timers.now() < $0 } ?? false }
    }

    private static let mentionedMilliseconds: Int64 = 10_000

    /// Calls `body` on any thread, once for each whose process ends from now on.
    package func whenGone(_ body: @escaping @Sendable (Life) -> Void) { state.withLock { $0.whenGone = body } }

    package func stop() {
        state.withLock { $0 = State(isStopped: true) }
        beat.withLock { $0 }?.cancel()
    }

    /// Watches the brokers that clients are told of.
    func metadataChanged(_ delta: MetadataDelta, _ image: MetadataImage) {
        guard delta.brokersChanged else { return }
        var endpoints: [Life: Endpoint] = [:]
        let isStranger = configuration.security.login == nil && configuration.security.encryption == nil
        for broker in image.liveBrokers where broker.id != nodeID {
            // A controller that has no login for brokers would wait among all strangers, and take that for silence.
            guard let endpoint = broker.endpoint(on: listener), endpoint.securityProtocol == 0 || !isStranger else {
                continue
            }
            endpoints[Life(broker: broker.id, epoch: broker.epoch)] = endpoint
        }
        let new = state.withLock { state in
            // The metadata may still change while the broker ends.
            guard !state.isStopped else { return [Life]() }
            for (broker, known) in state.watched where endpoints[known.life] == nil {
                state.watched[broker] = nil
                state.left[broker] = timers.deadline(afterMilliseconds: Self.mentionedMilliseconds)
            }
            let new = endpoints.keys.filter { state.watched[$0.broker] == nil }
            for (life, endpoint) in endpoints {
                state.watched[life.broker, default: Watched(life: life, endpoint: endpoint)].endpoint = endpoint
            }
            isAnyAway.store(state.isAnyAway, ordering: .relaxed)
            return new
        }
        for life in new { connect(to: life) }
        if !new.isEmpty { configuration.group.next().execute { self.beginAsking() } }
    }

    // MARK: Who answers

    /// On the connections' event loop: time in which that one did not listen is nobody's silence.
    private func beginAsking() {
        guard let longest = longestSilenceMilliseconds else { return }
        beat.withLock { beat in
            guard beat == nil, !state.withLock({ $0.isStopped }) else { return }
            beat = timers.every(milliseconds: AnswerPulse.intervalMilliseconds) { [weak self] in self?.ask(longest) }
        }
    }

    private func ask(_ longest: Int64) {
        let now = timers.now() / 1_000_000
        let (due, silent) = state.withLock { state in
            var (due, silent) = ([(Life, OutboundConnection)](), [Life]())
            for (broker, known) in state.watched where known.connection != nil || known.pulse != nil {
                var pulse = known.pulse ?? AnswerPulse()
                switch pulse.beat(at: now, longestSilence: longest) {
                case .ask: if let connection = known.connection { due.append((known.life, connection)) }
                case .wait: break
                case .silent where known.connection?.isLoggingIn.load(ordering: .relaxed) == true: pulse = AnswerPulse()
                case .silent: silent.append(known.life)
                }
                state.watched[broker]?.pulse = pulse
            }
            return (due, silent)
        }
        for life in silent { noteGone(life) }
        for (life, connection) in due {
            let question = ApiVersionsRequest(clientSoftwareName: "watch", clientSoftwareVersion: "1")
            connection.ask(question) { [weak self] answer in if answer != nil { self?.answered(life) } }
        }
    }

    private func answered(_ life: Life) {
        let now = timers.now() / 1_000_000
        note(life) { known in
            known.pulse?.answered(at: now)
            // It was only slow.
            known.isGone = false
        }
    }

    /// A node has taken part in the metadata quorum, for which it needs no thread that serves clients.
    func heard(from node: NodeID) {
        let now = timers.now() / 1_000_000
        state.withLock { state in
            let isExcused = state.watched[node]?.pulse?.heard(at: now, longestSilence: longestSilenceMilliseconds ?? 0)
            if isExcused == true { state.watched[node]?.isGone = false }
        }
    }

    // MARK: Connections

    /// - Parameter pause: before it is tried again, in milliseconds. Not long at first: a process that ends may still take a connection, and
    ///   drop it.
    private func connect(to life: Life, pause: Int64 = 4) {
        guard let endpoint = state.withLock({ $0[life]?.endpoint }) else { return }
        OutboundConnection.open(
            host: endpoint.host, port: endpoint.port, configuration: configuration
        ) { [self] result in
            switch result {
            case .success(let connection):
                note(life) { $0 = Watched(life: life, endpoint: $0.endpoint, connection: connection, wasReached: true) }
                let known = ObjectIdentifier(connection)
                connection.whenClosed { [weak self] in self?.closed(known, to: life) }
            case .failure(let error):
                guard let wasReached = state.withLock({ $0[life]?.wasReached }) else { return }
                if error.isRefused, wasReached { noteGone(life) }
                _ = timers.schedule(afterMilliseconds: pause) { [weak self] in
                    self?.connect(to: life, pause: min(2 * pause, Self.longestPause))
                }
            }
        }
    }

    private static let longestPause: Int64 = 500

    /// - Parameter connection: one that another has taken the place of says nothing.
    private func closed(_ connection: ObjectIdentifier, to life: Life) {
        var isCurrent = false
        note(life) { known in
            isCurrent = known.connection.map(ObjectIdentifier.init) == connection
            guard isCurrent else { return }
            (known.connection, known.awaySince) = (nil, timers.now())
            // Its silence goes on until it takes another.
            if known.pulse?.isOverdue != true { known.pulse = nil }
        }
        if isCurrent { connect(to: life) }
    }

    /// Changes what is known of a broker, if it is still watched.
    private func note(_ life: Life, _ change: (inout Watched) -> Void) {
        state.withLock { state in
            guard var known = state[life] else { return }
            change(&known)
            state.watched[life.broker] = known
            isAnyAway.store(state.isAnyAway, ordering: .relaxed)
        }
    }

    private func noteGone(_ life: Life) {
        note(life) { $0.isGone = true }
        state.withLock { $0[life] == nil ? nil : $0.whenGone }?(life)
    }
}
