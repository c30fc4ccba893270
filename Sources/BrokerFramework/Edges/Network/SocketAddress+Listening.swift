internal import BrokerCLibrary
internal import BrokerWorld
package import NIOCore

extension SocketAddress {
    /// Calls `bind` with the address at which to listen for a host; for all of the machine's if that is empty or 0.0.0.0.
    ///
    /// Not by SwiftNIO's resolver, which knows no IPv6 where only the loopback has it.
    package static func listen<Bound>(at host: String, port: Int, _ bind: (SocketAddress) async throws -> Bound)
        async throws -> Bound
    {
        guard host.isEmpty || host == "0.0.0.0" else {
            let found = await HostNames.system.listeningAddress(of: host)
            return try await bind(
                (try? Self(ipAddress: found, port: port)) ?? makeAddressResolvingHost(found, port: port))
        }
        // IPv6's "any" takes IPv4 too, where the machine has IPv6.
        do { return try await bind(Self(ipAddress: "::", port: port)) } catch {
            // Clients that prefer IPv6 would give their passwords to whoever has the port there.
            if (error as? IOError)?.errnoCode == EADDRINUSE { throw error }
            return try await bind(Self(ipAddress: "0.0.0.0", port: port))
        }
    }
}
