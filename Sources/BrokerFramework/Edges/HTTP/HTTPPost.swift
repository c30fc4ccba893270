package import NIOCore
internal import NIOHTTP1
internal import NIOPosix

/// Hands one document to an HTTP server.
package enum HTTPPost {
    /// The server did not take it.
    package struct Refused: Error, CustomStringConvertible {
        package var description: String
    }

    private static let timeout = TimeAmount.seconds(10)

    /// Succeeds when the server has said that it has taken the document, and fails after ten seconds at the latest.
    package static func send(
        _ body: ByteBuffer, as contentType: String, to path: String, host: String, port: Int,
        on eventLoop: any EventLoop
    ) -> EventLoopFuture<Void> {
        let done = eventLoop.makePromise(of: Void.self)
        let head = HTTPRequestHead(
            version: .http1_1, method: .POST, uri: path,
            headers: [
                "host": host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)",
                "content-type": contentType, "content-length": "\(body.readableBytes)",
                "connection": "close",
            ])
        let timer = eventLoop.scheduleTask(in: timeout) { done.fail(Refused(description: "it did not answer in time")) }
        ClientBootstrap(group: eventLoop).connectTimeout(timeout).channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                let pipeline = channel.pipeline.syncOperations
                try pipeline.addHTTPClientHandlers()
                try pipeline.addHandler(Answer(done))
            }
        }.connect(host: host == "localhost" ? "127.0.0.1" : host, port: port).whenComplete { result in
            guard case .success(let channel) = result else { return done.completeWith(result.map { _ in }) }
            done.futureResult.whenComplete { _ in channel.close(promise: nil) }
            channel.write(HTTPClientRequestPart.head(head), promise: nil)
            channel.write(HTTPClientRequestPart.body(.byteBuffer(body)), promise: nil)
            channel.writeAndFlush(HTTPClientRequestPart.end(nil)).cascadeFailure(to: done)
        }
        done.futureResult.whenComplete { _ in timer.cancel() }
        return done.futureResult
    }

    private final class Answer: ChannelInboundHandler {
        typealias InboundIn = HTTPClientResponsePart

        private let done: EventLoopPromise<Void>

        init(_ done: EventLoopPromise<Void>) { self.done = done }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            guard case .head(let head) = unwrapInboundIn(data) else { return }
            let isTaken = (200..<300).contains(head.status.code)
            if isTaken { done.succeed() } else { done.fail(Refused(description: "it answered \(head.status)")) }
        }

        func errorCaught(context: ChannelHandlerContext, error: any Error) { done.fail(error) }

        func channelInactive(context: ChannelHandlerContext) {
            done.fail(Refused(description: "it closed the connection"))
        }
    }
}
