import BrokerCLibrary
import NIOCore

/// Reads ranges of files for a connection that encrypts, and so cannot leave them to sendfile: piece by piece, as the client takes
/// them. What a client asks for and does not take stays on the disk.
///
/// What is in memory goes in pieces, too, but at once: a connection keeps room for the most that it has ever encrypted together.
final class RegionReader: ChannelDuplexHandler, NIOOutboundByteBufferingChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = IOData
    typealias OutboundOut = ByteBuffer

    /// Below a power of two even when it is encrypted, or that room would be twice as large.
    private static let pieceByteCount = 112 << 10
    private static let turnByteCount = 8 << 20

    /// What waits: the range that is being read, and what was written behind it.
    private var waiting: CircularBuffer<(data: IOData, promise: EventLoopPromise<Void>?)> = []
    private let turns: LoopTurns
    /// Read since others had their turn. A client may take bytes faster than they are encrypted, and ask for gigabytes.
    private var readByteCount = 0
    private var isAwaitingSocket = false

    init(_ turns: LoopTurns) { self.turns = turns }

    var outboundBufferedBytes: Int { waiting.reduce(0) { $0 + $1.data.readableBytes } }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        waiting.append((unwrapOutboundIn(data), promise))
    }

    func flush(context: ChannelHandlerContext) {
        goOn(context)
        context.flush()
    }

    func channelInactive(context: ChannelHandlerContext) {
        giveUp()
        context.fireChannelInactive()
    }

    func handlerRemoved(context: ChannelHandlerContext) { giveUp() }

    private func giveUp() {
        for (_, promise) in exchange(&waiting, with: []) { promise?.fail(ChannelError.ioOnClosedChannel) }
    }

    /// Hands on what waits as long as the client takes it.
    private func goOn(_ context: ChannelHandlerContext) {
        var unflushed = 0
        while let next = waiting.first {
            let piece: ByteBuffer?
            var rest = next.data
            switch rest {
            case .byteBuffer(let bytes):
                piece = bytes.getSlice(
                    at: bytes.readerIndex, length: min(bytes.readableBytes, Self.pieceByteCount - unflushed))
            case .fileRegion(let region):
                guard !isAwaitingSocket, readByteCount < Self.turnByteCount else { return }
                // The system's buffer keeps the line busy; what waits here no budget knows of.
                let unsent = try? context.channel.syncOptions?.getOption(.bufferedWritableBytes)
                guard unsent ?? 0 == 0 else { return awaitSocket(context) }
                piece = Self.piece(of: region, within: Self.pieceByteCount - unflushed)
                readByteCount += piece?.readableBytes ?? 0
                if readByteCount >= Self.turnByteCount { awaitTurn(context) }
            }
            guard let piece else { return context.fireErrorCaught(IOError(errnoCode: EIO, reason: "pread")) }
            rest.moveReaderIndex(forwardBy: piece.readableBytes)
            let isLast = rest.readableBytes == 0
            if isLast { waiting.removeFirst() } else { waiting[waiting.startIndex].data = rest }
            unflushed += piece.readableBytes
            context.write(wrapOutboundOut(piece), promise: isLast ? next.promise : nil)
            // Only what is flushed is encrypted, and counts against the channel.
            if unflushed >= Self.pieceByteCount {
                unflushed = 0
                context.flush()
            }
        }
    }

    private func awaitSocket(_ context: ChannelHandlerContext) {
        isAwaitingSocket = true
        context.write(wrapOutboundOut(ByteBuffer())).assumeIsolated().whenSuccess { [self] in
            // Not from within the channel's flush.
            context.eventLoop.assumeIsolated().execute { [self] in
                isAwaitingSocket = false
                if !waiting.isEmpty { flush(context: context) }
            }
        }
    }

    private func awaitTurn(_ context: ChannelHandlerContext) {
        let bound = NIOLoopBound((self, context), eventLoop: context.eventLoop)
        turns.wait {
            let (reader, context) = bound.value
            reader.readByteCount = 0
            if !reader.waiting.isEmpty { reader.flush(context: context) }
        }
    }

    /// The next bytes of a range; nil if they are not there. May block if they are not cached, as sendfile does.
    private static func piece(of region: FileRegion, within limit: Int) -> ByteBuffer? {
        let count = min(region.readableBytes, limit)
        return try? region.fileHandle.withUnsafeFileDescriptor { descriptor -> ByteBuffer? in
            ByteBuffer.contents(of: descriptor, at: Int64(region.readerIndex), count: count)
        }
    }
}
