internal import BrokerWorld
package import NIOCore
package import NIOPosix

extension ClientBootstrap {
    /// Connects without SwiftNIO's resolver, where the attempts to reach a node whose name is gone would pile up before all others.
    package func connect(name host: String, port: Int, on loop: any EventLoop) -> EventLoopFuture<any Channel> {
        if let address = try? SocketAddress(ipAddress: host, port: port) { return connect(to: address) }
        let promise = loop.makePromise(of: [SocketAddress].self)
        HostNames.system.lookUp(host) {
            promise.succeed($0.compactMap { try? SocketAddress(ipAddress: $0, port: port) })
        }
        return resolver(Lookup(found: promise.futureResult)).connect(host: host, port: port)
    }
}

/// The kinds of addresses are exchanged so that IPv4 is tried first, as in Java, and where listeners on a name are.
private struct Lookup: Resolver, Sendable {
    let found: EventLoopFuture<[SocketAddress]>

    func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        found.map { $0.filter { $0.protocol == .inet6 } }
    }

    func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        found.map { $0.filter { $0.protocol == .inet } }
    }

    func cancelQueries() {}
}
