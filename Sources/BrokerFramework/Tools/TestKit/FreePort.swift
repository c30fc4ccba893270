package import NIOCore
internal import NIOPosix
import Synchronization

/// Ports that nobody listens on, for those who must be found where they are said to be before they are there.
///
/// Only this process hands them out, and they lie below those that the system gives to others: none is taken while its node
/// is not there yet, or is down.
package enum FreePort {
    private static let count = Atomic<Int>(0)
    private static let own = claim(behind: 20_000)

    package static func next(on group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton) async -> Int {
        guard let ports = try? await own.get() else {
            preconditionFailure("Other runs of the tests have all the ports.")
        }
        while true {
            let port = ports.lowerBound + count.wrappingAdd(1, ordering: .relaxed).oldValue % ports.count
            // Not tried by listening: a process that is being started here would keep that socket for a while.
            guard let taken = try? await ClientBootstrap(group: group).connect(host: "127.0.0.1", port: port).get()
            else { return port }
            try? await taken.close()
        }
    }

    /// Ports that no other claim has: the process listens on the one before them as long as it lives.
    private static func claim(behind port: Int) -> EventLoopFuture<Range<Int>> {
        let end = port + 1000
        let claimed = ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton).bind(host: "127.0.0.1", port: port)
            .map { _ in port + 1..<end }
        return end < 32_000 ? claimed.flatMapError { _ in claim(behind: end) } : claimed
    }
}
