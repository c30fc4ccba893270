import NIOCore

/// Reads ranges of files for a connection that encrypts, and so cannot leave them to sendfile: piece by piece, as the client takes
/// them. What a client asks for and does not take stays on the disk.
final class RegionReader: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = IOData
    typealias OutboundOut = ByteBuffer

    private static let pieceByteCount = 256 << 10

    /// What waits: the range that is being read, and what was written behind it.
    private var waiting: CircularBuffer<(data: IOData, promise: EventLoopPromise<Void>?)> = []

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        let data = unwrapOutboundIn(data)
        guard waiting.isEmpty, case .byteBuffer(let bytes) = data else { return waiting.append((data, promise)) }

        context.write(wrapOutboundOut(bytes), promise: promise)
    }

    func flush(context: ChannelHandlerContext) {
        goOn(context)
        context.flush()
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if !waiting.isEmpty { flush(context: context) }
        context.fireChannelWritabilityChanged()
    }

    func channelInactive(context: ChannelHandlerContext) {
        giveUp()
        context.fireChannelInactive()
    }

    func handlerRemoved(context: ChannelHandlerContext) { giveUp() }

    private func giveUp() {
        let promises = waiting.map(\.promise)
        waiting = []
        for promise in promises { promise?.fail(ChannelError.ioOnClosedChannel) }
    }

    /// Hands on what waits as long as the client takes it.
    private func goOn(_ context: ChannelHandlerContext) {
        var unflushed = 0
        while context.channel.isWritable, let next = waiting.first {
            switch next.data {
            case .byteBuffer(let bytes):
                waiting.removeFirst()
                unflushed += bytes.readableBytes
                context.write(wrapOutboundOut(bytes), promise: next.promise)
            case .fileRegion(var region):
                guard let piece = Self.piece(of: region) else { return context.close(promise: nil) }
                region.moveReaderIndex(forwardBy: piece.readableBytes)
                let isLast = region.readableBytes == 0
                if isLast { waiting.removeFirst() } else { waiting[waiting.startIndex].data = .fileRegion(region) }
                unflushed += piece.readableBytes
                context.write(wrapOutboundOut(piece), promise: isLast ? next.promise : nil)
            }
            // Only what is flushed is encrypted, and counts against the channel.
            if unflushed >= Self.pieceByteCount {
                unflushed = 0
                context.flush()
            }
        }
    }

    /// The next bytes of a range; nil if they are not there. May block if they are not cached, as sendfile does.
    private static func piece(of region: FileRegion) -> ByteBuffer? {
        let count = min(region.readableBytes, pieceByteCount)
        return try? region.fileHandle.withUnsafeFileDescriptor { descriptor -> ByteBuffer? in
            ByteBuffer.contents(of: descriptor, at: Int64(region.readerIndex), count: count)
        }
    }
}
