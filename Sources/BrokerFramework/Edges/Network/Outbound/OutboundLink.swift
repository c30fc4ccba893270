import BrokerCLibrary
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import BrokerWorld
import NIOCore
import NIOPosix
import Synchronization

/// A channel to another node and the numbering of its requests, before anything is known about versions.
final class OutboundLink: Sendable {
    /// `host:port`.
    let address: String
    private let channel: any Channel
    private let handler: NIOLoopBound<OutboundHandler>
    private let nextCorrelationID = Atomic<Int32>(0)
    let configuration: OutboundConfiguration

    #if os(Linux)
        private static let keepAliveSecondsOption = TCP_KEEPIDLE
    #else
        private static let keepAliveSecondsOption = TCP_KEEPALIVE
    #endif

    /// On the channel's event loop.
    private init(address: String, channel: any Channel, configuration: OutboundConfiguration) throws {
        let handler = try channel.pipeline.syncOperations.handler(type: OutboundHandler.self)
        self.address = address
        self.channel = channel
        self.handler = NIOLoopBound(handler, eventLoop: channel.eventLoop)
        self.configuration = configuration
    }

    /// - Parameter then: called once, on the connection's event loop or, if there is none, on any other.
    static func open(
        host: String, port: Int, configuration: OutboundConfiguration,
        then: @escaping @Sendable (Result<OutboundLink, OutboundError>) -> Void
    ) {
        let address = host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
        let loop = configuration.group.next()
        guard UInt16(exactly: port) != nil else {
            return loop.execute {
                then(.failure(OutboundError(.connectionFailed, "cannot connect to \(address): there is no such port")))
            }
        }
        // A year at most: an event loop cannot count all that 64 bits of milliseconds may say.
        let timeout = min(max(0, configuration.connectTimeoutMilliseconds), 365 * 86_400_000)
        let bootstrap = ClientBootstrap(group: loop)
            .connectTimeout(.milliseconds(timeout))
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelOption(.socketOption(.so_keepalive), value: 1)
            // Firewalls forget idle connections after minutes, and tell nobody. And who waits for an answer has no bytes under way.
            .channelOption(
                .tcpOption(.init(rawValue: keepAliveSecondsOption)), value: configuration.userTimeout > 0 ? 2 : 60
            )
            .channelOption(.tcpOption(.init(rawValue: TCP_KEEPINTVL)), value: configuration.userTimeout > 0 ? 1 : 10)
            .channelOption(
                .recvAllocator,
                value: AdaptiveRecvByteBufferAllocator(minimum: 4096, initial: 16_384, maximum: 1 << 20)
            )
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try configuration.opened(channel)
                    #if os(Linux)
                        try? channel.syncOptions?.setOption(
                            .tcpOption(.init(rawValue: TCP_USER_TIMEOUT)), value: .init(configuration.userTimeout))
                    #endif
                    try configuration.security.encryption?().protect(channel, host: host)
                    channel.dropUnsentAtClose(true)
                    try channel.pipeline.syncOperations.addHandler(
                        OutboundHandler(
                            address: address, maximumResponseByteCount: configuration.maximumResponseByteCount,
                            timers: configuration.timers
                                ?? .eventLoops(channel.eventLoop, now: World.system.monotonicNanoseconds)))
                }
            }
        bootstrap.connect(name: host, port: port, on: loop).flatMapThrowing { channel in
            try OutboundLink(address: address, channel: channel, configuration: configuration)
        }.whenComplete { (result: Result<OutboundLink, any Error>) in
            if configuration.followsNames, (try? SocketAddress(ipAddress: host, port: port)) == nil {
                try? result.get().follow(host)
            }
            then(
                result.mapError { error in
                    var failure = OutboundError(
                        .connectionFailed, "cannot connect to \(address): \(Self.reason(error))", underlying: error)
                    failure.isRefused = Self.code(error) == ECONNREFUSED
                    return failure
                })
        }
    }

    /// Closes if a name comes to lead elsewhere within the first minutes. Its address may have been out of date, and another node's
    /// by then, as with pods that come back together: that one would answer, and refuse everything for ever.
    private func follow(_ host: String, after seconds: Int64 = 5) {
        guard seconds < 600, isOpen, let reached = channel.remoteAddress?.ipAddress else { return }
        channel.eventLoop.scheduleTask(in: .seconds(seconds)) { [weak self] in
            guard let self, isOpen else { return }
            HostNames.system.lookUp(host) { if !$0.isEmpty, !$0.contains(reached) { self.close() } }
            follow(host, after: 2 * seconds)
        }
    }

    /// The system's number of what went wrong at the first attempt.
    private static func code(_ error: any Error) -> CInt? {
        (((error as? NIOConnectionError)?.connectionErrors.first?.error ?? error) as? IOError)?.errnoCode
    }

    /// The errno's words rather than NIO's list of attempts.
    private static func reason(_ error: any Error) -> String {
        switch code(error) {
        case ECONNREFUSED?: return "nothing listens there"
        case EHOSTUNREACH?, ENETUNREACH?: return "there is no way to that host"
        case ETIMEDOUT?: return "it does not answer"
        case let number?: return SystemError.words(number)
        case nil:
            guard let error = error as? NIOConnectionError else { return "\(error)" }
            return error.connectionErrors.first.map { "\($0.error)" } ?? "the host name does not resolve"
        }
    }

    var isOpen: Bool { channel.isActive }

    func loggedIn(for lifetime: Int64, renew: @escaping @Sendable () -> Void) {
        if isOpen { channel.eventLoop.execute { [handler] in handler.value.loggedIn(for: lifetime, renew: renew) } }
    }

    func whenClosed(_ body: @escaping @Sendable () -> Void) { channel.closeFuture.whenComplete { _ in body() } }

    func close(because reason: OutboundError? = nil) {
        // A connection may be let go when its event loop has ended, and has closed it.
        guard isOpen else { return }
        let error = reason ?? OutboundError(.closed, "the connection to \(address) was closed")
        channel.eventLoop.execute { [handler] in handler.value.end(error) }
    }

    func submit<Request: WireRequest>(
        _ request: Request, version: Int16, timeoutMilliseconds: Int64?,
        completion: @escaping @Sendable (Result<Request.Response, OutboundError>) -> Void
    ) {
        let correlationID = nextID()
        let pieces: [ByteBuffer]
        do { pieces = try encode(request, version: version, correlationID: correlationID) } catch {
            return completion(.failure(error))
        }
        let timeout = timeoutMilliseconds ?? configuration.requestTimeoutMilliseconds
        channel.eventLoop.execute { [handler, address] in
            let pending = PendingRequest(
                correlationID: correlationID, name: Request.apiKey.name, timeoutMilliseconds: timeout
            ) { result in
                completion(result.flatMap { Self.decode(Request.Response.self, $0, version: version, from: address) })
            }
            let send = { handler.value.send(pieces, expecting: pending) }
            if Request.apiKey == .saslHandshake || Request.apiKey == .saslAuthenticate {
                send()
            } else {
                handler.value.whenLoggedIn(send)
            }
        }
    }

    func sendWithoutAnswer<Request: WireRequest>(
        _ request: Request, version: Int16, written: @escaping @Sendable (Result<Void, OutboundError>) -> Void
    ) throws(OutboundError) {
        let pieces = try encode(request, version: version, correlationID: nextID())
        let handler = handler
        channel.eventLoop.execute { handler.value.whenLoggedIn { handler.value.send(pieces, written: written) } }
    }

    private func nextID() -> Int32 { nextCorrelationID.wrappingAdd(1, ordering: .relaxed).newValue }

    private func encode(
        _ request: some WireRequest, version: Int16, correlationID: Int32
    ) throws(OutboundError) -> [ByteBuffer] {
        do throws(WireError) {
            let encoded = try FrameEncoder.request(
                request, version: version, correlationID: correlationID, clientID: configuration.clientID)
            return encoded.pieces().compactMap(\.buffer)
        } catch {
            throw OutboundError(.invalidRequest, "the request cannot be written: \(error)", underlying: error)
        }
    }

    /// Reads an answer whose correlation id has been taken off.
    private static func decode<Response: WireResponse>(
        _ type: Response.Type, _ frame: ByteBuffer, version: Int16, from address: String
    ) -> Result<Response, OutboundError> {
        var body = frame
        do throws(WireError) {
            // A broker that does not know our version of ApiVersions answers in version 0 (KIP-511).
            if Response.apiKey == .apiVersions, version > 0,
                body.getInteger(at: body.readerIndex, as: Int16.self) == ErrorCode.unsupportedVersion.rawValue
            {
                return .success(try Response.decode(body, version: 0))
            }
            if Response.apiKey.responseHeaderVersion(version) > 0 {
                // The header's tagged fields; the correlation id in front is put back to read them as a message.
                body.moveReaderIndex(to: body.readerIndex - 4)
                _ = try ResponseHeader.decode(consuming: &body, version: 1)
            }
            return .success(try Response.decode(body, version: version))
        } catch {
            return .failure(
                OutboundError(
                    .malformedResponse, "\(address) sent an answer that does not parse: \(error)", underlying: error))
        }
    }
}
