internal import BrokerClient
internal import BrokerNetwork
internal import BrokerPrimitives
internal import BrokerWorld
internal import NIOCore
internal import NIOPosix

/// What there is to know about a listener from here.
struct ListenerFacts: Hashable, Sendable {
    enum Answer: Hashable, Sendable {
        /// A broker, and what it tells of itself and its cluster.
        case broker(Told)
        /// Nobody listens, and the port could be opened now.
        case free
        /// Nobody answers, and the port cannot be opened either.
        case unusable(String)
        /// Somebody listens who does not speak Kafka's protocol.
        case foreign(String)
    }

    struct Told: Hashable, Sendable {
        var clusterID: String?
        var brokerCount: Int
        /// The address that clients are told for this node; nil if the node is not among the brokers.
        var advertised: BrokerAddress?
        /// Why that address cannot be reached from here; nil if it can.
        var unreachable: String?
    }

    /// Where it was asked.
    var address: BrokerAddress
    /// What is configured for it in `advertised.listeners`; nil for nothing.
    var configured: BrokerAddress?
    var answer: Answer

    /// Asks at the address by which this machine reaches a listener.
    ///
    /// - Parameter nodeID: nil if no node in particular is meant.
    static func gather(
        _ address: BrokerAddress, listener: Endpoint?, configured: BrokerAddress?, nodeID: Int32?,
        logins: DoctorLogins, seconds: Double
    ) async -> ListenerFacts {
        var facts = ListenerFacts(address: address, configured: configured, answer: .free)
        let configuration = ClientConfiguration(probing: address, by: logins.brokers, within: seconds)
        do throws(ClientError) {
            facts.answer = .broker(try await ask(configuration, nodeID: nodeID))
        } catch {
            if error.code != .connectionFailed {
                facts.answer = .foreign("\(error)")
            } else if let listener, let problem = await problemOpening(listener) {
                facts.answer = .unusable(problem)
            }
        }
        return facts
    }

    private static func ask(_ configuration: ClientConfiguration, nodeID: Int32?) async throws(ClientError) -> Told {
        let metadata = try await Cluster(configuration).refreshAll()
        var told = Told(
            clusterID: metadata.clusterID, brokerCount: metadata.brokers.count,
            advertised: (nodeID ?? metadata.brokers.keys.min()).flatMap { metadata.brokers[$0]?.address })
        if let advertised = told.advertised { told.unreachable = await configuration.problem(reaching: advertised) }
        return told
    }

    /// Why a listener could not be opened now; nil if it could. Opens and closes it.
    private static func problemOpening(_ listener: Endpoint) async -> String? {
        let bootstrap = ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
        do {
            try await SocketAddress.listen(at: listener.host, port: listener.port) {
                try await bootstrap.bind(to: $0).get().close()
            }
            return nil
        } catch { return SystemError.words(for: error) }
    }
}
