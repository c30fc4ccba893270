package import NIOCore

extension SocketAddress {
    /// The bytes of an IP address, as `init(packedIPAddress:port:)` takes them; nil for a socket in the file system.
    package var packedIPAddress: ByteBuffer? {
        // Where they lie in sockaddr_in and sockaddr_in6, behind the family and the port.
        let place: Range<Int>
        switch self {
        case .v4: place = 4..<8
        case .v6: place = 8..<24
        case .unixDomainSocket: return nil
        }
        return withSockAddr { address, size in
            ByteBuffer(bytes: UnsafeRawBufferPointer(start: address, count: size)[place])
        }
    }

    /// Whose turns it takes before a login. One machine may have all addresses of an IPv6 subnet, so those count as sixteen hosts.
    package var stranger: String {
        let text = ipAddress ?? ""
        guard !text.contains("."), let bytes = packedIPAddress.map(Array.init(buffer:)) else { return text }
        return "\(bytes.prefix(8)) \(bytes[15] % 16)"
    }
}
