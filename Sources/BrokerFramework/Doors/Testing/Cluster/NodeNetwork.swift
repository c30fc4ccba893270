package import BrokerNetwork
internal import NIOCore
internal import Synchronization

/// The network between the nodes of a cluster in a test: real sockets, which fall silent as the test wants it. What is held up arrives
/// later, as after an outage of some seconds. Safe on any thread.
package final class NodeNetwork: Sendable {
    private struct Unreachable: Error {}

    private struct Way: Hashable {
        var from: Int32
        var to: Int32
    }

    private struct State {
        var owners: [Int: Int32] = [:]
        var silent: Set<Way> = []
        var isolated: Set<Int32> = []
        var links: [Link] = []
        var readCount = 0
    }

    private let state = Mutex(State())

    package init() {}

    /// How often something has arrived anywhere.
    package var readCount: Int { state.withLock { $0.readCount } }

    /// Says which node listens on a port.
    package func note(_ port: Int, of node: Int32) { state.withLock { $0.owners[port] = node } }

    /// To be called with each socket that a node opens.
    package func hook(of node: Int32) -> ChannelHook {
        { [self] channel in try channel.pipeline.syncOperations.addHandler(Link(of: node, self)) }
    }

    /// From now on nothing arrives that one of `nodes` sends to one of `others`, and no connection can be opened.
    package func silence(_ nodes: [Int32], to others: [Int32]) {
        state.withLock { state in
            for node in nodes {
                for other in others where other != node { state.silent.insert(Way(from: node, to: other)) }
            }
        }
    }

    /// The same between a node and all others, until this very node is healed.
    package func isolate(_ node: Int32) { state.withLock { _ = $0.isolated.insert(node) } }

    /// Lets a node speak again and hear from all others; nil for all nodes. What was held up arrives.
    package func heal(_ node: Int32? = nil) {
        let links = state.withLock { state in
            state.silent = node.map { node in state.silent.filter { $0.from != node && $0.to != node } } ?? []
            state.isolated = node.map { state.isolated.subtracting([$0]) } ?? []
            return state.links
        }
        for link in links { link.flow() }
    }

    /// Sits on each socket. One that was opened from here, not accepted, knows who is on the other side. Used on its event loop
    /// alone, but for `flow`, which goes there.
    private final class Link: ChannelDuplexHandler, @unchecked Sendable {
        typealias InboundIn = NIOAny
        typealias OutboundIn = NIOAny

        private let node: Int32
        private let network: NodeNetwork
        private var port: Int?
        private var context: ChannelHandlerContext?
        private var eventLoop: (any EventLoop)?
        private var arriving: [NIOAny] = []
        private var leaving: [(NIOAny, EventLoopPromise<Void>?)] = []

        init(of node: Int32, _ network: NodeNetwork) {
            self.node = node
            self.network = network
        }

        /// Whether what goes out, or what comes in, does not arrive.
        private var isSilent: (out: Bool, in: Bool) {
            guard let port else { return (false, false) }
            return network.state.withLock { state in
                guard let peer = state.owners[port], peer != node else { return (false, false) }
                if state.isolated.contains(node) || state.isolated.contains(peer) { return (true, true) }
                return (
                    state.silent.contains(Way(from: node, to: peer)), state.silent.contains(Way(from: peer, to: node))
                )
            }
        }

        func connect(context: ChannelHandlerContext, to address: SocketAddress, promise: EventLoopPromise<Void>?) {
            port = address.port
            eventLoop = context.eventLoop
            guard isSilent == (false, false) else {
                promise?.fail(Unreachable())
                return context.close(promise: nil)
            }
            network.state.withLock { $0.links.append(self) }
            context.connect(to: address, promise: promise)
        }

        func handlerAdded(context: ChannelHandlerContext) { self.context = context }

        func handlerRemoved(context: ChannelHandlerContext) {
            self.context = nil
            network.state.withLock { $0.links.removeAll { $0 === self } }
            for (_, promise) in leaving { promise?.fail(Unreachable()) }
            leaving = []
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            network.state.withLock { $0.readCount += 1 }
            if isSilent.in || !arriving.isEmpty { arriving.append(data) } else { context.fireChannelRead(data) }
        }

        func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
            if isSilent.out || !leaving.isEmpty {
                leaving.append((data, promise))
            } else {
                context.write(data, promise: promise)
            }
        }

        func flow() { eventLoop?.execute { self.flowNow() } }

        private func flowNow() {
            guard let context, isSilent == (false, false) else { return }
            let (arrived, left) = (exchange(&arriving, with: []), exchange(&leaving, with: []))
            for (data, promise) in left { context.write(data, promise: promise) }
            if !left.isEmpty { context.flush() }
            for data in arrived { context.fireChannelRead(data) }
        }
    }
}
