import NIOCore
import NIOHTTP1

/// One connection: takes its requests one at a time, answers them, and ends it when it takes too much.
final class HTTPConnection: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    private let limits: HTTPServer.Limits
    private let handler: HTTPServer.Handler
    private var head: HTTPRequestHead?
    private var hasBody = false
    /// The last answer is still on its way, and the request that came meanwhile.
    private var isAnswering = false
    private var next: HTTPRequestHead?
    /// Ends the connection when a request or the taking of an answer lasts too long.
    private var timeout: Scheduled<Void>?

    init(limits: HTTPServer.Limits, handler: @escaping HTTPServer.Handler) {
        self.limits = limits
        self.handler = handler
    }

    func channelActive(context: ChannelHandlerContext) { expect(within: limits.requestTime, context) }

    func channelInactive(context: ChannelHandlerContext) { timeout?.cancel() }

    func handlerRemoved(context: ChannelHandlerContext) { timeout?.cancel() }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        // What still waits when a connection ends is handed on all at once.
        guard context.channel.isActive else { return }
        switch unwrapInboundIn(data) {
        case .head(let head):
            self.head = head
            hasBody = false
            if let refusal = Self.refusal(of: head) { return answer(refusal, to: head, keepsAlive: false, context) }
        case .body: hasBody = true
        case .end:
            guard let head = head.take() else { return }
            if hasBody {
                return answer(Self.bodyRefusal, to: head, keepsAlive: false, context)
            }
            // Who does not take its answers gets no more of them.
            if isAnswering { next = head } else { serve(head, context) }
        }
    }

    private func serve(_ head: HTTPRequestHead, _ context: ChannelHandlerContext) {
        // Nothing is expected while the answer is being found.
        timeout?.cancel()
        handler(HTTPRequest(head), context.eventLoop).hop(to: context.eventLoop).assumeIsolated().whenComplete {
            result in
            let response = (try? result.get()) ?? HTTPResponse.text("This failed.\n", status: .internalServerError)
            self.answer(response, to: head, keepsAlive: head.isKeepAlive, context)
        }
    }

    private static let bodyRefusal = HTTPResponse.text("A request here has no body.\n", status: .contentTooLarge)

    private static func refusal(of head: HTTPRequestHead) -> HTTPResponse? {
        guard head.method == .GET || head.method == .HEAD else {
            return .text("Only GET and HEAD are served here.\n", status: .methodNotAllowed)
        }
        // Whoever announces a body is not waited for.
        return head.headers["Content-Length"].allSatisfy { $0 == "0" } ? nil : bodyRefusal
    }

    private func answer(
        _ response: HTTPResponse, to head: HTTPRequestHead, keepsAlive: Bool, _ context: ChannelHandlerContext
    ) {
        guard context.channel.isActive else { return }
        self.head = nil
        var headers = HTTPHeaders()
        headers.add(name: "Content-Type", value: response.contentType)
        headers.add(name: "Content-Length", value: "\(response.body.readableBytes)")
        headers.add(name: "Cache-Control", value: "no-store")
        // A page runs nothing but what comes from here, whatever the records say that it shows.
        headers.add(name: "Content-Security-Policy", value: "default-src 'self'; frame-ancestors 'none'")
        headers.add(name: "X-Content-Type-Options", value: "nosniff")
        if response.status == .methodNotAllowed { headers.add(name: "Allow", value: "GET, HEAD") }
        if !keepsAlive { headers.add(name: "Connection", value: "close") }
        let answer = HTTPResponseHead(
            version: head.version, status: .init(statusCode: response.status.rawValue), headers: headers)
        context.write(wrapOutboundOut(.head(answer)), promise: nil)
        isAnswering = true
        expect(within: limits.answerTime, context)
        send(head.method == .HEAD ? ByteBuffer() : response.body, keepsAlive: keepsAlive, context)
    }

    /// In pieces: connections share a page, but each has its own copy of what is encrypted and not taken.
    private func send(_ body: ByteBuffer, keepsAlive: Bool, _ context: ChannelHandlerContext) {
        var rest = body
        if let piece = rest.readSlice(length: 1 << 20) {
            return context.writeAndFlush(wrapOutboundOut(.body(.byteBuffer(piece)))).assumeIsolated().whenSuccess {
                self.send(rest, keepsAlive: keepsAlive, context)
            }
        }
        context.write(wrapOutboundOut(.body(.byteBuffer(rest))), promise: nil)
        context.writeAndFlush(wrapOutboundOut(.end(nil))).assumeIsolated().whenComplete { [self] _ in
            isAnswering = false
            guard keepsAlive else { return context.close(promise: nil) }
            if let next = next.take() { return serve(next, context) }
            expect(within: limits.idleTime, context)
        }
    }

    private func expect(within time: TimeAmount, _ context: ChannelHandlerContext) {
        timeout?.cancel()
        timeout = context.eventLoop.assumeIsolated().scheduleTask(in: time) { context.close(promise: nil) }
    }
}
