package import NIOCore
internal import NIOHTTP1
internal import NIOPosix

/// What another HTTP server says to one request.
package struct HTTPAnswer: Hashable, Sendable {
    package var status: Int
    package var body: String

    package init(status: Int, body: String) { (self.status, self.body) = (status, body) }

    /// Gets a page, or posts `json` to it, over a connection of its own. Fails after `timeout` at the latest.
    package static func of(
        _ path: String, host: String, port: Int, token: String? = nil, posting json: ByteBuffer? = nil,
        timeout: TimeAmount = .seconds(3)
    ) -> EventLoopFuture<HTTPAnswer> {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let done = loop.makePromise(of: HTTPAnswer.self)
        var head = HTTPRequestHead(
            version: .http1_1, method: json == nil ? .GET : .POST, uri: path,
            headers: ["host": host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)", "connection": "close"])
        if let token { head.headers.add(name: "authorization", value: "Bearer \(token)") }
        if let json {
            head.headers.add(name: "content-type", value: "application/json")
            head.headers.add(name: "content-length", value: "\(json.readableBytes)")
        }
        let timer = loop.scheduleTask(in: timeout) { done.fail(Missing(description: "it did not answer in time")) }
        let bootstrap = ClientBootstrap(group: loop).connectTimeout(timeout).channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                try channel.pipeline.syncOperations.addHTTPClientHandlers()
                try channel.pipeline.syncOperations.addHandlers(
                    NIOHTTPClientResponseAggregator(maxContentLength: 64 << 20), Reader(done))
            }
        }
        // SwiftNIO's resolver would try ::1 first, where anybody on the machine may wait; and knows no IPv6 that only the loopback has.
        let address = try? SocketAddress(ipAddress: host.lowercased() == "localhost" ? "127.0.0.1" : host, port: port)
        let opened = address.map { bootstrap.connect(to: $0) } ?? bootstrap.connect(host: host, port: port)
        opened.flatMap { [head] channel -> EventLoopFuture<Void> in
            done.futureResult.whenComplete { _ in channel.close(promise: nil) }
            channel.write(HTTPClientRequestPart.head(head), promise: nil)
            if let json { channel.write(HTTPClientRequestPart.body(.byteBuffer(json)), promise: nil) }
            return channel.writeAndFlush(HTTPClientRequestPart.end(nil))
        }.cascadeFailure(to: done)
        return done.futureResult.always { _ in timer.cancel() }
    }

    private struct Missing: Error, CustomStringConvertible { var description: String }

    private final class Reader: ChannelInboundHandler {
        typealias InboundIn = NIOHTTPClientResponseFull

        private let done: EventLoopPromise<HTTPAnswer>

        init(_ done: EventLoopPromise<HTTPAnswer>) { self.done = done }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let whole = unwrapInboundIn(data)
            done.succeed(.init(status: Int(whole.head.status.code), body: String(buffer: whole.body ?? ByteBuffer())))
        }

        func errorCaught(context: ChannelHandlerContext, error: any Error) { done.fail(error) }

        func channelInactive(context: ChannelHandlerContext) {
            done.fail(Missing(description: "it closed the connection"))
        }
    }
}
