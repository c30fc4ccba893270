package import NIOCore
internal import NIOHTTP1
internal import NIOWebSocket

/// Lets clients go on in messages of bytes, both ways, where they ask for that (RFC 6455).
///
/// Pages of foreign sites are not let in: a browser says whose page it is that asks.
package struct WebSocketDoor: Sendable {
    /// Whether a client may come in.
    package var admits: @Sendable (HTTPRequest) -> Bool
    /// Takes over its connection, which reads and writes a `ByteBuffer` for each message from then on.
    package var opened: @Sendable (HTTPRequest, any Channel) -> EventLoopFuture<Void>

    /// Of what a client sends, in bytes: a record of the usual largest size fits. Strangers may send as much.
    private static let maximumMessageByteCount = 1088 << 10

    package init(
        admits: @escaping @Sendable (HTTPRequest) -> Bool,
        opened: @escaping @Sendable (HTTPRequest, any Channel) -> EventLoopFuture<Void>
    ) {
        self.admits = admits
        self.opened = opened
    }

    var upgrader: NIOWebSocketServerUpgrader {
        NIOWebSocketServerUpgrader(
            maxFrameSize: Self.maximumMessageByteCount,
            shouldUpgrade: { channel, head in
                let isAdmitted = Self.endsHTTP(head) && Self.isOwnPage(head) && admits(HTTPRequest(head))
                return channel.eventLoop.makeSucceededFuture(isAdmitted ? [:] : nil)
            },
            upgradePipelineHandler: { channel, head in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandlers([
                        NIOWebSocketFrameAggregator(
                            minNonFinalFragmentSize: 0, maxAccumulatedFrameCount: 64,
                            maxAccumulatedFrameSize: Self.maximumMessageByteCount),
                        WebSocketMessages(),
                    ])
                }.flatMap { opened(HTTPRequest(head), channel) }
            })
    }

    /// Whether the decoder has stopped behind this request. SwiftNIO upgrades without that, and traps when the next request
    /// comes where it expects bytes.
    private static func endsHTTP(_ head: HTTPRequestHead) -> Bool {
        head.headers["Connection"].flatMap { $0.lowercased().split(separator: ",") }
            .contains { $0.drop { $0 == " " } == "upgrade" }
    }

    private static func isOwnPage(_ head: HTTPRequestHead) -> Bool {
        // What is no browser says nothing, and could say anything.
        guard let origin = head.headers.first(name: "Origin") else { return true }
        return head.headers.first(name: "Host").map { origin.hasSuffix("://\($0)") } ?? false
    }
}

/// Takes messages out of their frames and puts them in.
private final class WebSocketMessages: ChannelDuplexHandler {
    typealias InboundIn = WebSocketFrame
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = WebSocketFrame

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let frame = unwrapInboundIn(data)
        switch frame.opcode {
        // One without bytes would take room in queues that count only those.
        case .binary: if frame.length > 0 { context.fireChannelRead(wrapInboundOut(frame.unmaskedData)) }
        case .ping:
            // Who does not take the answers gets no more of them.
            guard context.channel.isWritable else { return context.close(promise: nil) }
            context.writeAndFlush(
                wrapOutboundOut(WebSocketFrame(fin: true, opcode: .pong, data: frame.unmaskedData)), promise: nil)
        case .pong: break
        default: context.close(promise: nil)
        }
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        let frame = WebSocketFrame(fin: true, opcode: .binary, data: unwrapOutboundIn(data))
        context.write(wrapOutboundOut(frame), promise: promise)
    }
}
