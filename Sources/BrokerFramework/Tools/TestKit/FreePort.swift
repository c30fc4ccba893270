package import NIOCore
internal import NIOPosix
import Synchronization

/// Ports that nobody listens on, for those who must be found where they are said to be before they are there.
package enum FreePort {
    /// Below those that the system gives to others.
    private static let last = Atomic<Int>(Int.random(in: 0..<10_000))

    package static func next(on group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton) async -> Int {
        while true {
            let port = 20_000 + last.wrappingAdd(1, ordering: .relaxed).newValue % 12_000
            guard let channel = try? await ServerBootstrap(group: group).bind(host: "127.0.0.1", port: port).get()
            else { continue }
            try? await channel.close()
            return port
        }
    }
}
