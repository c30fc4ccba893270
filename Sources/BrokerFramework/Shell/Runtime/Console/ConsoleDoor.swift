import BrokerHTTP
import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import NIOCore
import NIOPosix

/// The console's way to the brokers. Its page speaks Kafka's protocol; what it says goes on to a listener for clients and comes back.
///
/// So it is one client more: it logs in as everybody does, and may what its user may. This broker's own certificate is not shown
/// there, which would give it the rights of a node.
struct ConsoleDoor: Sendable {
    private let nodeID: NodeID
    /// The listener through which it reaches each broker, and how that lets clients in.
    private let listener: Endpoint
    private let mechanisms: [String]
    private let isReadOnly: Bool
    /// Towards this broker and the others; nil where the listener does not encrypt.
    let encryption: (own: Encryption, others: Encryption)?
    private let metadata: MetadataCache
    /// Whether the authorizer or the principal builder may go by clients' addresses in a way that the ACLs do not show.
    private let hasOwnRules: Bool
    private let hasTightLimit: @Sendable () -> Bool

    /// Nil where it is off, or where no listener is for clients that have no certificate.
    ///
    /// - Parameter bound: the listeners for clients, with their real ports.
    init?(_ live: LiveBrokerConfig, bound: [Endpoint], plugins: BrokerPlugins, metadata: MetadataCache)
        throws(PluginError)
    {
        let config = live.file
        let mode = config.text("http.console") ?? "off"
        func kind(_ endpoint: Endpoint) -> SecurityProtocol? { try? config.securityProtocol(of: endpoint.name) }
        let guarded = bound.filter { kind($0)?.usesSASL == true }
        // Where some clients log in, nobody should get around that here; nor reach a listener that is the nodes' own.
        let usable: [Endpoint] =
            bound.allSatisfy({ kind($0) == .plaintext })
            ? bound : guarded.filter { bound.count == 1 || $0.name != config.interBrokerListener ?? bound[0].name }
        guard mode != "off", let listener = usable.first else { return nil }
        self.listener = listener
        nodeID = config.nodeID
        isReadOnly = mode == "read-only"
        mechanisms = kind(listener)?.usesSASL == true ? config.enabledMechanisms(of: listener.name) : []
        var settings = config.tlsSettings(of: listener.name)
        let identity = exchange(&settings.identity, with: TLSSettings.Store())
        // Who issued its own certificate is trusted where nobody else is named.
        if settings.trust.isEmpty { (settings.trust, settings.trustsIssuers) = (identity, true) }
        var own = settings
        (own.trust, own.isPinned, own.checksHost) = (identity, true, false)
        if kind(listener)?.usesTLS == true, let tls = plugins.tls {
            encryption = (Encryption(try tls.client(own)), Encryption(try tls.client(settings)))
        } else {
            encryption = nil
        }
        self.metadata = metadata
        let builder = plugins.policies.listenerPrincipalBuilders[listener.name] ?? plugins.policies.principalBuilder
        hasOwnRules =
            !((plugins.authorizer as? any AclAuthorizer)?.ignoresAddresses == true
            || plugins.authorizer.allowsEverything)
            || builder?.ignoresAddresses == false
        // Its users could take all connections of this address, also those that the node needs.
        let leastPerHost = bound.count == 1 ? Int(Int32.max) : 1
        hasTightLimit = { live.current.int("max.connections.per.ip") < leastPerHost }
    }

    /// Whether those who use it log in, and gain nothing by coming from the broker's address.
    var isGuardedByLogin: Bool {
        let image = metadata.image
        return !mechanisms.isEmpty && !hasOwnRules && image.acls.countWithHost == 0
            && image.quotas.quota(.connectionCreationRate, ip: "") == nil && !hasTightLimit()
    }

    /// What the page must know before it can ask a broker.
    var facts: String {
        let facts: JSONValue = [
            "node": nodeID, "mechanisms": mechanisms, "readOnly": isReadOnly,
            "pluginKinds": PluginKind.allCases.map(\.prefix),
        ]
        return "\(facts)"
    }

    /// Where a broker of the cluster is reached, and whom its certificate is for.
    private func place(of node: NodeID) -> (endpoint: Endpoint, host: String)? {
        let told = metadata.image.brokers[node]?.endpoints.first { $0.name == listener.name }
        // While logins are brought in node by node, another's listener of that name may still be open to all.
        guard node == nodeID else {
            return told.flatMap { $0.securityProtocol == listener.securityProtocol ? ($0, $0.host) : nil }
        }
        var own = listener
        if own.host.isEmpty { own.host = "localhost" }
        return (own, told?.host ?? own.host)
    }

    /// Connects a page with the broker it asks for, until one of them has enough, or the rules admit it no more.
    func open(_ request: HTTPRequest, _ page: any Channel, _ rules: AccessRules) -> EventLoopFuture<Void> {
        // What comes before the broker is there must wait.
        try? page.syncOptions?.setOption(.autoRead, value: false)
        let node = request.query["node"].flatMap { NodeID($0) } ?? nodeID
        guard let (endpoint, host) = place(of: node) else { return page.close() }
        let bootstrap = ClientBootstrap(group: page.eventLoop)
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelInitializer { [encryption = node == nodeID ? encryption?.own : encryption?.others] broker in
                broker.eventLoop.makeCompletedFuture {
                    // At once: to connect to a machine that is gone takes a descriptor for seconds.
                    page.closeFuture.whenComplete { _ in broker.close(promise: nil) }
                    try encryption?.endpoint.protect(broker, host: host)
                    // Each that is closed in order keeps one of this machine's ports for a minute.
                    try broker.pipeline.syncOperations.addHandlers(AbruptClose(), Relay(to: page))
                }
            }
        return bootstrap.connect(name: endpoint.host, port: endpoint.port, on: page.eventLoop).flatMapThrowing {
            broker in
            try page.pipeline.syncOperations.addHandler(
                Relay(to: broker) { rules.admit(request, to: self) && (!isReadOnly || Self.changesNothing($0)) })
            try page.syncOptions?.setOption(.autoRead, value: true)
        }.flatMapError { _ in page.close() }
    }

    /// Whether a message is a whole request that only asks.
    private static func changesNothing(_ message: ByteBuffer) -> Bool {
        var body = message
        guard let size = body.readInteger(as: Int32.self), Int(size) == body.readableBytes,
            case .supported(let key, let header)? = try? RequestPreamble.decode(consuming: &body)
        else { return false }
        guard key == .metadata else { return questions.contains(key) }
        let request = try? MetadataRequest.decode(
            consuming: &body, version: header.requestApiVersion, isUntrusted: true)
        return request?.allowAutoTopicCreation == false
    }

    private static let questions: Set<APIKey> = [
        .apiVersions, .saslHandshake, .saslAuthenticate, .listOffsets, .offsetFetch, .findCoordinator,
        .describeAcls, .describeClientQuotas, .describeCluster, .describeConfigs, .describeGroups, .describeLogDirs,
        .describeProducers, .describeQuorum, .describeTopicPartitions, .describeTransactions,
        .describeUserScramCredentials,
        .consumerGroupDescribe, .listGroups, .listTransactions, .listConfigResources, .listPartitionReassignments,
        .planCleanup, .explainCleanup, .searchRecords,
    ]
}

/// Hands on what comes in, as fast as the other side takes it.
private final class Relay: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private let other: any Channel
    private let admits: (ByteBuffer) -> Bool
    /// Counted here: what waits for a TLS handshake leaves a channel writable.
    private var unsentCount = 0

    init(to other: any Channel, admits: @escaping (ByteBuffer) -> Bool = { _ in true }) {
        self.other = other
        self.admits = admits
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let bytes = unwrapInboundIn(data)
        guard admits(bytes) else { return context.close(promise: nil) }
        // Empty messages take memory, too.
        let (channel, count) = (context.channel, bytes.readableBytes + 256)
        note(count, channel)
        other.write(bytes).assumeIsolated().whenComplete { _ in self.note(-count, channel) }
    }

    private func note(_ count: Int, _ channel: any Channel) {
        unsentCount += count
        try? channel.syncOptions?.setOption(.autoRead, value: unsentCount < 64 << 10)
    }

    func channelReadComplete(context: ChannelHandlerContext) { other.flush() }

    func channelInactive(context: ChannelHandlerContext) {
        other.close(promise: nil)
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
}
