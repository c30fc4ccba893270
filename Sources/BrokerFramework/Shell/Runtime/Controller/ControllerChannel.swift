internal import BrokerConsensus
internal import BrokerController
internal import BrokerNetwork
internal import BrokerPrimitives
internal import BrokerWire
internal import BrokerWorld
internal import NIOCore
internal import Synchronization

/// The way to the active controller on another node, for this broker's own requests and for those of its clients (KIP-590).
///
/// Safe on any thread.
package final class ControllerChannel: Sendable {
    private let configuration: OutboundConfiguration
    private let controlPlane: any EventLoopGroup
    /// Addresses that count for more than those in the log.
    private let named: VoterSet?
    /// In milliseconds: a connection that has died in silence must be replaced before the session is over.
    private let heartbeatTimeout: Int64
    private let connections = Mutex<[Asker: KeptConnection]>([:])
    /// Each owner has one large request under way, and a small one of each API: the controller takes a connection's in order, and
    /// could not drop any that are abandoned.
    private let turns = TurnsByName()
    /// By these the controller knows an envelope that was given up, and has been sent again.
    private let senderID: Int64
    private let lostCount = Atomic<Int64>(0)

    /// Each has its connection: a broker's heartbeats must not wait behind what its clients ask for.
    private enum Asker: Hashable {
        case broker, clients
        /// One of a few for requests that may wait for seconds, chosen by their owner.
        case large(Int)
    }

    init(
        _ configuration: OutboundConfiguration, controlPlane: any EventLoopGroup, named: VoterSet?,
        heartbeatTimeout: Int64, senderID: Int64
    ) {
        (self.controlPlane, self.senderID) = (controlPlane, senderID)
        (self.configuration, self.named, self.heartbeatTimeout) = (configuration, named, heartbeatTimeout)
    }

    private func endpoint(of leader: KnownLeader) -> Endpoint? {
        (named?[leader.id]?.endpoints ?? leader.endpoints).first
    }

    package func stop() { connections.withLock { $0 = [:] } }

    /// Sends a change to the leader of the quorum; a client's goes in an envelope that says whose it is.
    ///
    /// - Parameter then: gets the answer on any thread; nil if the change has to be asked for again.
    func send<Command: ControllerCommand>(
        _ command: Command, for context: ControllerRequestContext, to leader: KnownLeader?,
        then: @escaping @Sendable (Command.Response?) -> Void
    ) {
        // Who has asked may wait for a partition then, which the control plane must not.
        let network = context.client == nil && Command.apiKey != .brokerHeartbeat ? configuration.group : nil
        let tell: @Sendable (Command.Response?) -> Void = { answer in
            if let network { network.next().execute { then(answer) } } else { then(answer) }
        }
        let asker: Asker = context.client.map { context.isLarge ? .large($0.owner.hashValue & 3) : .clients } ?? .broker
        connect(asker, to: leader) { [self] connection in
            guard let connection else { return tell(nil) }
            send(command, for: context, over: connection, tell)
        }
    }

    /// Asks the leader of the quorum something that changes nothing, in this node's name. Nothing of it may be a client's: what the
    /// leader cannot read ends the connection for all.
    ///
    /// - Parameter then: gets the answer on any thread; nil if there is none.
    func ask<Request: WireRequest>(
        _ request: Request, of leader: KnownLeader?, for payer: (any Payer)?,
        then: @escaping @Sendable (Request.Response?) -> Void
    ) {
        connect(.clients, to: leader) { [self] connection in
            guard let connection else { return then(nil) }
            let turn = "\(Request.apiKey.rawValue) \(payer?.owner ?? "")"
            ask(request, over: connection, inTurnOf: turn, unless: { payer?.isAbandoned == true }, then: then)
        }
    }

    private func ask<Request: WireRequest>(
        _ request: Request, over connection: OutboundConnection, inTurnOf name: String,
        unless isAbandoned: @escaping @Sendable () -> Bool,
        then: @escaping @Sendable (Request.Response?) -> Void
    ) {
        turns.wait(for: "\(connection.address) \(name)") { [configuration] turn in
            configuration.group.next().execute {
                if isAbandoned() { return then(nil) }
                connection.ask(request) { answer in withExtendedLifetime(turn) { then(answer) } }
            }
        }
    }

    /// Calls `then` on any thread with whether the controller that a pre-vote is meant for answers at an address: not
    /// another one, nor a listener for clients.
    func find(
        _ host: String, _ port: Int, asking vote: BrokerWire.VoteRequest, then: @escaping @Sendable (Bool) -> Void
    ) {
        OutboundConnection.open(host: host, port: port, configuration: configuration) { result in
            guard let connection = try? result.get(),
                let version = try? connection.version(of: BrokerWire.VoteRequest.self)
            else { return then(false) }
            // Earlier versions have only votes that count.
            guard version >= 2 else { return then(true) }
            connection.submit(vote, version: version) { answer in
                guard let partition = (try? answer.get())?.topics.first?.partitions.first else { return then(false) }
                then(partition.errorCode != .invalidVoterKey)
            }
        }
    }

    /// Another node leads now: the one before it may still answer what it has decided, but not for long. It may be cut off, or stand
    /// still, and whoever waits for it asks the new one.
    func turn(to leader: KnownLeader, of voters: VoterSet, _ timers: Timers) {
        // The next leader has to be found even if the name servers go with this one.
        for voter in (named ?? voters).voters where voter.key.id != leader.id && configuration.followsNames {
            for endpoint in voter.endpoints.prefix(1) { HostNames.system.lookUp(endpoint.host) { _ in } }
        }
        let address = endpoint(of: leader)?.address
        for kept in connections.withLock({ $0 }).values {
            kept.giveUp(allBut: address)
            guard let former = kept.current, former.address != address else { continue }
            _ = timers.schedule(afterMilliseconds: 500) { former.close() }
        }
    }

    private func connect(_ asker: Asker, to leader: KnownLeader?, then: @escaping KeptConnection.Use) {
        guard let endpoint = leader.flatMap(endpoint(of:)) else { return then(nil) }
        var configuration = configuration
        if asker == .broker { configuration.group = controlPlane }
        // The controller may read nothing for long while such take their turns.
        if case .large = asker { configuration.userTimeout = 0 }
        connections.withLock { connections in
            if connections[asker] == nil { connections[asker] = KeptConnection() }
            return connections[asker]
        }?.connect(to: endpoint, configuration, then: then)
    }

    private func send<Command: ControllerCommand>(
        _ command: Command, for context: ControllerRequestContext, over connection: OutboundConnection,
        _ then: @escaping @Sendable (Command.Response?) -> Void
    ) {
        guard let client = context.client else {
            let timeout = Command.apiKey == .brokerHeartbeat ? heartbeatTimeout : nil
            return connection.ask(command, timeoutMilliseconds: timeout) { answer in
                then((answer as? any TopLevelErrorResponse)?.errorCode == .notController ? nil : answer)
            }
        }
        guard var envelope = try? EnvelopeRequest(command, version: context.version, client: client) else {
            return then(nil)
        }
        (envelope.senderID, envelope.lostCount) = (senderID, lostCount.load(ordering: .relaxed))
        let turn = "\(context.isLarge ? -1 : Command.apiKey.rawValue) \(client.owner)"
        ask(envelope, over: connection, inTurnOf: turn, unless: context.isAbandoned) { answer in
            if answer == nil, !context.isAbandoned() || !connection.isOpen { self.lostCount.add(1, ordering: .relaxed) }
            guard let envelope = answer, envelope.errorCode != .notController else { return then(nil) }
            // It may have been decided, and would be again and again.
            let failure = KafkaError(
                .unknownServerError, "The active controller has no answer for this broker (\(envelope.errorCode)).")
            then(
                (try? envelope.response(to: Command.self, version: context.version))
                    ?? command.response(to: failure, version: context.version))
        }
    }
}
