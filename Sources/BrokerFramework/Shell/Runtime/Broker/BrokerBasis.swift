import BrokerCommitLog
import BrokerMetadata
import BrokerNetwork
import BrokerPluginAPI
import BrokerWorld
import Logging
import NIOPosix

/// What is there before any other part of a broker, and what each of them is made of.
struct BrokerBasis: Sendable {
    let directory: BrokerDirectory
    let config: BrokerConfig
    let plugins: BrokerPlugins
    let threads: BrokerThreads
    let hooks: BrokerHooks
    let world: World
    let logger: Logger

    var cluster: ClusterInfo { ClusterInfo(clusterID: directory.owner.clusterID, nodeID: config.nodeID) }

    /// Whether the authorizer goes by the cluster's ACLs.
    var keepsAcls: Bool { plugins.authorizer is any AclAuthorizer }

    var authorizer: ContainedAuthorizer {
        ContainedAuthorizer(authorizer: plugins.authorizer, use: use(of: .authorizer))
    }

    /// The use of the plug-in that the broker has of a kind.
    func use(of kind: PluginKind) -> PluginUse {
        directory.containment.use(kind, config.text(kind.prefix) ?? kind.rawValue, topic: nil)
    }

    /// A server that knows who its clients are, and what they may do.
    func server(
        _ handlers: HandlerTable, _ authorizer: ContainedAuthorizer, _ quotas: ClientQuotas,
        on loops: MultiThreadedEventLoopGroup, aside: any WorkThreads, interceptor: (any RequestInterceptor)?,
        isOfControllers: Bool = false, refusal: @escaping @Sendable (_ host: String) -> Int64? = { _ in nil },
        whenDisconnected: @escaping @Sendable (Peer) -> Void = { _ in }
    ) -> NetworkServer {
        let dispatcher = Dispatcher(
            handlers: handlers, authorizer: authorizer, quotas: quotas, side: aside, threads: threads, world: world,
            logger: logger, interceptor: interceptor, whenDisconnected: whenDisconnected)
        let identification = Identification(
            plugins.policies, use: use(of: .principalBuilder), world: world, logger: logger)
        var inbound = NetworkConfig(config, isOfControllers: isOfControllers)
        inbound.opened = hooks.opened
        return NetworkServer(
            group: loops, handler: dispatcher, config: inbound, timers: threads.timers,
            refusal: refusal, identify: { identification.principal(for: $0) })
    }
}
