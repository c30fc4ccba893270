import BrokerPluginAPI
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL
import TLSSupport

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Gets one small document by HTTP or HTTPS. All that is asked for are keys, now and then: a whole client would bring a dozen
/// packages into every broker that is built.
final class Download: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundOut = HTTPClientRequestPart

    private struct Redirect: Error { let location: String }

    /// Stands before the decoder, which keeps any number of blanks in a header.
    private final class Allowance: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        private var left = 1 << 20

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            left -= unwrapInboundIn(data).readableBytes
            guard left >= 0 else { return context.fireErrorCaught(PluginError.retry("it is too large")) }
            context.fireChannelRead(data)
        }
    }

    private static let timeout = TimeAmount.seconds(10)

    private let request: HTTPRequestHead
    private let answer: EventLoopPromise<ByteBuffer>
    private var body = ByteBuffer()

    private init(_ request: HTTPRequestHead, _ answer: EventLoopPromise<ByteBuffer>) {
        self.request = request
        self.answer = answer
    }

    /// Trusts the authorities in a PEM file, or the system's if the path is empty.
    ///
    /// - Parameter redirectCount: how many redirects are followed, within the same origin: another one was not trusted with logins.
    /// - Throws: why there is no document.
    static func document(at url: URL, trusting authoritiesPath: String, redirectCount: Int = 5) async throws
        -> ByteBuffer
    {
        guard let host = url.host, let scheme = url.scheme, ["http", "https"].contains(scheme) else {
            throw PluginError.reject("\(url) is no address of the form https://host/path")
        }
        let port = url.port ?? (scheme == "https" ? 443 : 80)
        let path = url.path.isEmpty ? "/" : url.path(percentEncoded: true)
        // An address is no name that a server can be asked for; it is looked for in the certificate all the same.
        let name: String? = (try? SocketAddress(ipAddress: host, port: 0)) == nil ? host : nil
        let head = HTTPRequestHead(
            version: .http1_1, method: .GET, uri: url.query.map { "\(path)?\($0)" } ?? path,
            headers: [
                "host": (host.contains(":") ? "[\(host)]" : host) + (url.port.map { ":\($0)" } ?? ""),
                "user-agent": "broker", "accept": "application/json, */*",
                "connection": "close",
            ])
        var configuration = TLSConfiguration.makeClientConfiguration()
        // It would be read on until it says farewell.
        configuration.shutdownTimeout = .zero
        if !authoritiesPath.isEmpty { configuration.trustRoots = .file(authoritiesPath) }
        let tls = scheme == "https" ? try NIOSSLContext(configuration: configuration) : nil
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let answer = loop.makePromise(of: ByteBuffer.self)
        let bootstrap = ClientBootstrap(group: loop).connectTimeout(timeout).channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                answer.futureResult.whenComplete { _ in channel.close(promise: nil) }
                let pipeline = channel.pipeline.syncOperations
                if let tls { try pipeline.addHandler(NIOSSLClientHandler.insisting(on: name, tls)) }
                try pipeline.addHandler(Allowance())
                try pipeline.addHTTPClientHandlers()
                try pipeline.addHandler(Download(head, answer))
            }
        }
        let timer = loop.scheduleTask(in: timeout) { answer.fail(PluginError.retry("it did not answer in time")) }
        // SwiftNIO would try ::1 first, where anybody on the machine may wait with keys of their own.
        bootstrap.connect(host: host.lowercased() == "localhost" ? "127.0.0.1" : host, port: port).cascadeFailure(
            to: answer)
        defer { timer.cancel() }
        do { return try await answer.futureResult.get() } catch let redirect as Redirect {
            guard redirectCount > 0, let next = URL(string: redirect.location, relativeTo: url)?.absoluteURL,
                (next.scheme, next.host, next.port) == (url.scheme, url.host, url.port)
            else { throw PluginError.retry("it redirects to \(redirect.location.prefix(200))") }
            return try await document(at: next, trusting: authoritiesPath, redirectCount: redirectCount - 1)
        }
    }

    func channelActive(context: ChannelHandlerContext) {
        context.write(wrapOutboundOut(.head(request)), promise: nil)
        context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            if head.status.code / 100 == 3, let location = head.headers.first(name: "location") {
                answer.fail(Redirect(location: location))
            } else if head.status != .ok {
                answer.fail(PluginError.retry("it answered \(head.status)"))
            }
        case .body(var part): body.writeBuffer(&part)
        case .end: answer.succeed(body)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { answer.fail(error) }

    func channelInactive(context: ChannelHandlerContext) {
        answer.fail(PluginError.retry("the connection was closed"))
    }
}
