import BrokerPluginAPI
import NIOCore
import NIOSSL
import NIOTLS
import Synchronization

/// One side's keys, certificates and rules, ready for connections.
struct Endpoint: TLSEndpoint {
    private let settings: TLSSettings
    private let isServer: Bool
    private let contexts: Contexts
    private let trusted: TrustStore
    /// What the files said.
    private let files: [[UInt8]]
    let expiry: Timestamp?

    init(_ settings: TLSSettings, isServer: Bool) throws(PluginError) {
        self.settings = settings
        self.isServer = isServer
        files = try Self.files(settings)
        let material = try Material(settings)
        expiry = material.chain.map { Timestamp(Int64($0.notValidAfter) * 1000) }.min()
        trusted = TrustStore(material.authorities, isPinned: settings.isPinned)
        let configuration = try material.configuration(settings, isServer: isServer)
        // To make one takes as long as there are authorities.
        let uses = isServer && settings.clientAuthentication != .none ? material.authorities.count : .max
        do { contexts = try Contexts(configuration, uses: uses) } catch {
            throw .reject("TLS cannot be set up with these keys and certificates: \(error)")
        }
    }

    private static func files(_ settings: TLSSettings) throws(PluginError) -> [[UInt8]] {
        var files: [[UInt8]] = []
        for (path, config) in [
            (settings.identity.path, "ssl.keystore.location"), (settings.trust.path, "ssl.truststore.location"),
        ] {
            if let path { files.append(try FileBytes.read(path, for: config)) }
        }
        return files
    }

    func protect(_ channel: any Channel, host: String?) throws {
        let pipeline = channel.pipeline.syncOperations
        guard isServer else {
            // An address is no name that a server can be asked for; it is looked for in the certificate all the same.
            let isAddress = host.map { (try? SocketAddress(ipAddress: $0, port: 0)) != nil } ?? true
            // Java hangs up at a last dot (RFC 6066 §3), and at an underscore.
            let isUntold = isAddress || !settings.checksHost && host?.contains("_") == true
            let name = isUntold ? nil : host.map { $0.hasSuffix(".") ? String($0.dropLast()) : $0 }
            let handler = try trusted.client(contexts.next(), name: name, checksName: settings.checksHost)
            try pipeline.addHandler(handler)
            return try pipeline.addHandler(HandshakeCheck(handler))
        }
        let note = RequestedHost()
        let reader = ByteToMessageHandler(
            SNIHandler { [loop = channel.eventLoop] result in
                if case .hostname(let name) = result { note.name = name }
                return loop.makeCompletedFuture {
                    let handler = try trusted.server(contexts.next())
                    try pipeline.addHandler(handler, position: .after(note))
                    try pipeline.addHandler(HandshakeCheck(handler), position: .after(handler))
                }
            })
        try pipeline.addHandlers([reader, note])
    }

    func renewed() throws(PluginError) -> (any TLSEndpoint)? {
        let now = try Self.files(settings)
        guard now != files else { return nil }
        if let path = settings.identity.path, now[0] != files[0], let own = try Material(settings).chain.first,
            let flaw = own.isEarly ? "is not valid yet" : own.flaw
        {
            throw .reject("The certificate in \(path) \(flaw).")
        }
        return try Endpoint(settings, isServer: isServer)
    }

    func peer(of channel: any Channel) -> TLSPeer {
        let pipeline = channel.pipeline.syncOperations
        var peer = TLSPeer(requestedHost: (try? pipeline.handler(type: RequestedHost.self))?.name)
        let handler = try? pipeline.handler(type: NIOSSLServerHandler.self)
        if let certificate = handler?.peerCertificate {
            // A name that cannot be read is no principal's; without a certificate the client would be User:ANONYMOUS.
            let der = (try? certificate.toDERBytes()) ?? []
            peer.certificate = ClientCertificate(subject: SubjectName.text(of: certificate) ?? "", der: der)
        }
        return peer
    }
}

/// Gives a context to only so many connections. It keeps the certificates of 20,000 clients that have left, however large, and
/// SwiftNIO has no way to turn that off.
private final class Contexts: Sendable {
    private let configuration: TLSConfiguration
    private let uses: Int
    private let current: Mutex<(context: NIOSSLContext, left: Int)>

    init(_ configuration: TLSConfiguration, uses: Int) throws {
        (self.configuration, self.uses) = (configuration, uses)
        current = Mutex((try NIOSSLContext(configuration: configuration), uses))
    }

    func next() throws -> NIOSSLContext {
        try current.withLock { current in
            if current.left == 0 { current = (try NIOSSLContext(configuration: configuration), uses) }
            current.left -= 1
            return current.context
        }
    }
}

/// Remembers the name by which a client wants to reach the server, which only its first message has.
private final class RequestedHost: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    var name: String?
}
