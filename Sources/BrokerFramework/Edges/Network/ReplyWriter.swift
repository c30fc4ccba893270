import BrokerCLibrary
import BrokerPluginAPI
import BrokerWire
import BrokerWorld
import NIOCore

/// Writes the answers of a connection, and closes it where they cannot get on. On the connection's event loop.
final class ReplyWriter {
    /// The connection's handler's, while that is in its pipeline.
    var context: ChannelHandlerContext? { didSet { if context == nil { (socket, gathered) = (nil, nil) } } }
    /// Who the client is, and where.
    var owner = ""
    /// It holds its channel's buffers, and a request that waits may outlast the connection by far.
    private(set) var socket: PlainSocket?
    private let timers: Timers
    /// How many writes wait in the channel.
    private var queuedCount = 0
    /// Each takes up to kilobytes, however short it is, and the channel counts only their bytes.
    private static let mostQueued = 64
    /// The ranges of files among them, and by when each must be taken: its file may have been deleted, and keeps its room on the disk.
    private var regions: CircularBuffer<(StorageRegion, due: Int64)> = []
    private var areRegionsWatched = false
    /// The bytes among them that count in no budget.
    private var uncountedByteCount = 0
    private var needsFlush = false
    /// Short answers that go out together: as one write, and one record of TLS.
    private var gathered: ByteBuffer?
    private static let gatheredByteCount = 16 << 10
    /// A buffer of up to so many bytes stays for the next answers.
    private static let keptByteCount = 1 << 10
    private var untaken: UntakenAnswers
    private let largeReaders: LargeReaders

    /// - Parameter socket: nil where something stands between the handler and the socket.
    init(socket: PlainSocket?, untakenBudget: InFlightBudget, largeReaders: LargeReaders, timers: Timers) {
        self.largeReaders = largeReaders
        self.socket = socket
        self.timers = timers
        untaken = UntakenAnswers(budget: untakenBudget)
    }

    /// What the untaken answers of all connections count against.
    var budget: InFlightBudget { untaken.budget }

    /// Whether no more answers should be made. When that is over the pipeline hears that its writability has changed.
    var isBackedUp: Bool { queuedCount >= Self.mostQueued }

    /// Takes an answer, if it is short enough to go out with others.
    func gather(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard bytes.count + (gathered?.readableBytes ?? 0) <= Self.gatheredByteCount else { return false }
        if gathered?.writeBytes(bytes) == nil { gathered = ByteBuffer(bytes: bytes) }
        return true
    }

    func write(_ frame: OutboundFrame) {
        if frame.splices.isEmpty, frame.bytes.withUnsafeReadableBytes(gather) { return }
        writeGathered()
        var (rest, regions) = (frame.bytes, frame.regions.makeIterator())
        for (index, splice) in frame.splices.enumerated() {
            let count = frame.bytes.readerIndex + splice.offset - rest.readerIndex
            if count > 0, let before = rest.readSlice(length: count) { write(before, isLast: false) }
            switch splice.payload {
            case .bytes(let bytes): write(bytes, isLast: index == frame.splices.count - 1 && rest.readableBytes == 0)
            case .deferred: if let region = regions.next() { write(region) }
            }
        }
        if rest.readableBytes > 0 { write(rest, isLast: true) }
    }

    func flush() {
        writeGathered()
        if exchange(&needsFlush, with: false) { context?.flush() }
    }

    func closeAfterFlush() {
        // A connection that is not active yet has nothing to flush, and no flush would end.
        guard context?.channel.isActive == true else { return close() }
        writeGathered()
        queue(.byteBuffer(ByteBuffer()), done: close)
        flush()
    }

    private func close() { context?.close(promise: nil) }

    /// An encrypted connection that is closed in order keeps what it has for seconds.
    private func giveUp() { context?.channel.closeAbruptly() }

    private func writeGathered() {
        guard gathered?.readableBytes ?? 0 > 0, var bytes = gathered.take() else { return }
        write(bytes, isLast: true)
        guard bytes.capacity <= Self.keptByteCount, gathered?.readableBytes == nil else { return }
        bytes.clear()
        gathered = bytes
    }

    private func write(_ bytes: ByteBuffer, isLast: Bool) {
        let sent = queuedCount == 0 ? socket?.send(bytes, isLast: isLast) ?? 0 : 0
        guard sent < bytes.readableBytes, let context else { return }
        var rest = bytes
        rest.moveReaderIndex(forwardBy: sent)
        // The part that is left holds all of the memory.
        let free = uncountedByteCount + bytes.readableBytes <= UntakenAnswers.small ? bytes.readableBytes : 0
        let held = bytes.readableBytes - free
        uncountedByteCount += free
        if held > 0 {
            if !untaken.mayAdd(held) {
                guard let others = largeReaders.evict(held, for: owner, at: timers.now()) else { return giveUp() }
                for channel in others { channel.eventLoop.execute { channel.closeAbruptly() } }
            }
            if untaken.add(held) { later { $0.judgeUntaken() } }
            noteProgress(of: context.channel)
        }
        queue(.byteBuffer(rest)) { [self, channel = context.channel] in
            guard held > 0 else { return uncountedByteCount -= free }
            untaken.remove(held)
            largeReaders.forget(channel)
        }
    }

    private func noteProgress(of channel: any Channel) {
        largeReaders.note(channel, of: owner, holding: untaken.held, idleAt: untaken.isReading ? nil : timers.now())
    }

    /// By sendfile, unless the bytes are encrypted on their way: see `RegionReader`.
    private func write(_ region: StorageRegion) {
        let sent = queuedCount == 0 ? socket?.send(region) ?? 0 : 0
        guard sent < region.count else { return }
        // The descriptor belongs to the region, so NIO's handle on it must be emptied, not closed, when it is sent.
        let handle = NIOFileHandle(_deprecatedTakingOwnershipOfDescriptor: region.descriptor.number)
        let file = FileRegion(
            fileHandle: handle, readerIndex: Int(region.offset) + sent, endIndex: Int(region.offset) + region.count)
        regions.append((region, timers.deadline(afterMilliseconds: 600_000)))
        if !exchange(&areRegionsWatched, with: true) { later { $0.judgeRegions() } }
        queue(.fileRegion(file)) { [self] in
            _ = try? handle.takeDescriptorOwnership()
            regions.removeFirst()
        }
    }

    /// Leaves something to the channel. `done` is called when it is sent, or never will be.
    private func queue(_ data: IOData, done: @escaping () -> Void) {
        guard let context else { return done() }
        needsFlush = true
        queuedCount += 1
        context.write(NIOAny(data)).assumeIsolated().whenComplete { [self] result in
            queuedCount -= 1
            done()
            if case .failure(let error as IOError) = result, error.errnoCode == EIO {
                self.context?.pipeline.fireErrorCaught(error)
            }
            guard queuedCount == Self.mostQueued - 1, let context = self.context else { return }
            context.eventLoop.execute { [pipeline = context.pipeline] in pipeline.fireChannelWritabilityChanged() }
        }
    }

    // MARK: What does not get on

    private func later(_ look: @escaping @Sendable (ReplyWriter) -> Void) {
        guard let context else { return }
        let bound = NIOLoopBound(self, eventLoop: context.eventLoop)
        _ = timers.schedule(afterMilliseconds: UntakenAnswers.watchMilliseconds) {
            bound.eventLoop.execute { look(bound.value) }
        }
    }

    private func judgeUntaken() {
        let waiting = try? context?.channel.syncOptions?.getOption(.bufferedWritableBytes)
        let unread = context?.pipeline.syncOperations.outboundBufferedBytes()
        switch untaken.judge(waiting: (waiting ?? 0) + (unread ?? 0)) {
        case .isDone: return
        case .isWatched:
            if let context { noteProgress(of: context.channel) }
            later { $0.judgeUntaken() }
        case .isGivenUp: giveUp()
        }
    }

    /// A replica that has got another leader cuts its log, and the channel would ask for the missing bytes without end.
    private func judgeRegions() {
        guard let (first, due) = regions.first else { return areRegionsWatched = false }
        let last = StorageRegion(descriptor: first.descriptor, offset: first.offset + Int64(first.count) - 1, count: 1)
        if last.bytes() == nil || timers.now() > due { close() } else { later { $0.judgeRegions() } }
    }
}
