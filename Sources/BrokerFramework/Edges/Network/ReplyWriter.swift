import BrokerCLibrary
import BrokerPluginAPI
import BrokerWire
import BrokerWorld
import NIOCore

/// Writes the answers of a connection, and closes it where they cannot get on. On the connection's event loop.
final class ReplyWriter {
    /// The connection's handler's, while that is in its pipeline.
    var context: ChannelHandlerContext? { didSet { if context == nil { letGo() } } }
    /// Who the client is, and where.
    var owner = ""
    /// It holds its channel's buffers, and a request that waits may outlast the connection by far.
    private(set) var socket: PlainSocket?
    private let turns: LoopTurns
    private let timers: Timers
    /// How many writes wait, here or in the channel.
    private var queuedCount = 0
    /// Each takes up to kilobytes, however short it is, and the channel counts only their bytes.
    private static let mostQueued = 64
    /// What the channel has not been given: a range of a file, and what was written behind it.
    private var waiting: CircularBuffer<Part> = []
    /// By when that must be taken: the file may have been deleted, and keeps its room on the disk.
    private var due: Int64?
    private var isPaused = false
    private var isWatched = false
    private var unflushedByteCount = 0
    /// A connection keeps room for the most that it has ever encrypted together. That stays below a power of two even then.
    private var pieceRoom: Int { 112 << 10 - unflushedByteCount }
    /// Read since others had their turn. A client may take bytes faster than they are encrypted, and ask for gigabytes.
    private var readByteCount = 0
    private var isTurnOver: Bool { readByteCount >= 8 << 20 }
    /// The bytes that wait and count in no budget.
    private var uncountedByteCount = 0
    private var needsFlush = false
    /// Short answers that go out together: as one write, and one record of TLS.
    private var gathered: ByteBuffer?
    private static let gatheredByteCount = 16 << 10
    /// A buffer of up to so many bytes stays for the next answers.
    private static let keptByteCount = 1 << 10
    private var untaken: UntakenAnswers
    private let largeReaders: LargeReaders

    private enum Part {
        /// `done` is called when they are sent, or never will be.
        case bytes(ByteBuffer, done: () -> Void)
        case region(StorageRegion)

        var count: Int {
            switch self {
            case .bytes(let bytes, _): bytes.readableBytes
            case .region(let region): region.count
            }
        }
    }

    /// - Parameter socket: nil where something stands between the handler and the socket.
    init(
        socket: PlainSocket?, untakenBudget: InFlightBudget, largeReaders: LargeReaders, turns: LoopTurns,
        timers: Timers
    ) {
        (self.socket, self.largeReaders, self.turns, self.timers) = (socket, largeReaders, turns, timers)
        untaken = UntakenAnswers(budget: untakenBudget)
    }

    /// What the untaken answers of all connections count against.
    var budget: InFlightBudget { untaken.budget }

    /// Whether no more answers should be made. When that is over the pipeline hears that its writability has changed.
    var isBackedUp: Bool { isPaused || queuedCount >= Self.mostQueued }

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
        // No sooner: a flush may lead to the next answer.
        if queuedCount > 0 { goOn() }
    }

    func flush() {
        writeGathered()
        guard exchange(&needsFlush, with: false) else { return }
        goOn()
        flushChannel()
    }

    func closeAfterFlush() {
        // A connection that is not active yet has nothing to flush, and no flush would end.
        guard context?.channel.isActive == true else { return close() }
        writeGathered()
        queue(.bytes(ByteBuffer(), done: close))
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
        let done = { [self, channel = context.channel] in
            guard held > 0 else { return uncountedByteCount -= free }
            untaken.remove(held)
            largeReaders.forget(channel)
        }
        queue(.bytes(rest, done: done))
    }

    private func noteProgress(of channel: any Channel) {
        largeReaders.note(channel, of: owner, holding: untaken.held, idleAt: untaken.isReading ? nil : timers.now())
    }

    private func write(_ region: StorageRegion) {
        let sent = queuedCount == 0 ? socket?.send(region) ?? 0 : 0
        if sent < region.count { queue(.region(region.dropFirst(sent))) }
    }

    // MARK: What the socket does not take at once

    private func queue(_ part: Part) {
        guard context != nil else { return }
        needsFlush = true
        queuedCount += 1
        waiting.append(part)
    }

    private func letGo() {
        (socket, gathered) = (nil, nil)
        for case .bytes(_, let done) in exchange(&waiting, with: []) { done() }
    }

    /// Hands on what waits as long as the client takes it. The channel gets no files: it would wait for the disk for one connection
    /// after the other, out of anybody's turn.
    private func goOn() {
        while !isPaused, let next = waiting.first, let context {
            switch next {
            case .bytes(var rest, let done):
                if socket == nil, rest.readableBytes > pieceRoom, let piece = rest.readSlice(length: pieceRoom) {
                    waiting[waiting.startIndex] = .bytes(rest, done: done)
                    give(piece)
                } else {
                    waiting.removeFirst()
                    give(rest, done: done)
                }
            case .region where socket != nil && unflushedByteCount > 0: flushChannel()
            case .region(let region):
                // The system's buffer keeps the line busy; what waits in the channel no budget knows of.
                let unsent = try? context.channel.syncOptions?.getOption(.bufferedWritableBytes)
                if unsent ?? 0 > 0 || isTurnOver { pause(context) } else { send(region, context) }
            }
        }
        if waiting.isEmpty { due = nil }
    }

    /// By sendfile, unless the bytes are encrypted on their way. If the socket is full, a piece tells when it is no longer.
    private func send(_ region: StorageRegion, _ context: ChannelHandlerContext) {
        let rest = region.dropFirst(socket?.send(region) ?? 0)
        let count = min(rest.count, socket == nil ? pieceRoom : 8 << 10)
        // A replica that has got another leader cuts its log.
        guard let piece = rest.bytes(count) else {
            isPaused = true
            return context.pipeline.fireErrorCaught(IOError(errnoCode: EIO, reason: "pread"))
        }
        readByteCount += count
        if count < rest.count {
            waiting[waiting.startIndex] = .region(rest.dropFirst(count))
            return give(piece)
        }
        waiting.removeFirst()
        give(piece) {}
    }

    /// - Parameter done: nil unless it is the last piece of a write.
    private func give(_ piece: ByteBuffer, done: (() -> Void)? = nil) {
        guard let context else { return }
        let promise = done.map { _ in context.eventLoop.makePromise(of: Void.self) }
        promise?.futureResult.assumeIsolated().whenComplete { [self] _ in
            queuedCount -= 1
            done?()
            guard queuedCount == Self.mostQueued - 1, let context = self.context else { return }
            context.eventLoop.execute { [pipeline = context.pipeline] in pipeline.fireChannelWritabilityChanged() }
        }
        unflushedByteCount += piece.readableBytes
        context.write(NIOAny(piece), promise: promise)
        // Only what is flushed is encrypted, and counts against the channel.
        if pieceRoom <= 0 { flushChannel() }
    }

    private func flushChannel() {
        unflushedByteCount = 0
        context?.flush()
    }

    /// Goes on when the channel has sent what it has, and it is this owner's turn.
    private func pause(_ context: ChannelHandlerContext) {
        isPaused = true
        due = due ?? timers.deadline(afterMilliseconds: 600_000)
        if !exchange(&isWatched, with: true) { later { $0.judgeWaiting() } }
        let resume: @Sendable () -> Void = { [bound = NIOLoopBound(self, eventLoop: context.eventLoop)] in
            let writer = bound.value
            (writer.isPaused, writer.needsFlush) = (false, true)
            writer.flush()
            if !writer.isPaused { writer.context?.pipeline.fireChannelWritabilityChanged() }
        }
        let sent = context.write(NIOAny(ByteBuffer()))
        sent.whenSuccess { [turns, owner, timers, isTurnOver, loop = context.eventLoop] in
            if isTurnOver { return turns.wait(of: owner, resume) }
            // Not from within the channel's flush.
            loop.execute { turns.runUnlessCrowded(of: owner, now: timers.now, resume) }
        }
        if isTurnOver { readByteCount = 0 }
        flushChannel()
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
        let given = try? context?.channel.syncOptions?.getOption(.bufferedWritableBytes)
        switch untaken.judge(waiting: waiting.reduce(given ?? 0) { $0 + $1.count }) {
        case .isDone: return
        case .isWatched:
            if let context { noteProgress(of: context.channel) }
            later { $0.judgeUntaken() }
        case .isGivenUp: giveUp()
        }
    }

    private func judgeWaiting() {
        guard let due, context != nil else { return isWatched = false }
        if timers.now() > due { close() } else { later { $0.judgeWaiting() } }
    }
}
