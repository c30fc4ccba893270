internal import BrokerCLibrary
internal import BrokerWorld
package import NIOCore
internal import Synchronization

/// Keeps a listener from taking the descriptors of the logs, and from spinning when there are none.
package final class AcceptPause: ChannelDuplexHandler, Sendable {
    package typealias InboundIn = any Channel
    package typealias OutboundIn = Never

    /// A turn's worth if there is room: a crowded loop looks only every 20 ms, and a queue that overflows drops everybody's.
    static let countAtOnce = Machine.openFileLimit == 0 ? 512 : min(max(8, Machine.openFileLimit / 32), 512)
    /// Connections on their way to other threads, where no limit has counted them yet.
    private let handedCount = Atomic(0)

    package init() {}

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let loop = unwrapInboundIn(data).eventLoop
        context.fireChannelRead(data)
        guard !loop.inEventLoop else { return }
        handedCount.add(1, ordering: .relaxed)
        loop.execute { self.handedCount.subtract(1, ordering: .relaxed) }
    }

    package func read(context: ChannelHandlerContext) {
        guard handedCount.load(ordering: .relaxed) >= Self.countAtOnce else { return context.read() }
        context.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(1)) { self.read(context: context) }
    }

    /// SwiftNIO's AcceptBackoffHandler does not take back the read that failed.
    package func errorCaught(context: ChannelHandlerContext, error: any Error) {
        let channel = context.channel
        guard let code = (error as? IOError)?.errnoCode, [EMFILE, ENFILE, ENOBUFS, ENOMEM].contains(code) else {
            return
        }
        try? channel.syncOptions?.setOption(.autoRead, value: false)
        channel.eventLoop.scheduleTask(in: .milliseconds(20)) {
            try channel.syncOptions?.setOption(.autoRead, value: true)
        }
    }
}
