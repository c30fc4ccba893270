package import NIOCore

/// Cuts a stream of bytes into frames of Kafka's form: a 32-bit length, then as many bytes.
///
/// A frame that lies whole in what was read is handed out where it lies. One that comes in pieces is gathered in a
/// buffer of its own, which grows with what has come: a length alone reserves at most `eagerLimit`.
package struct FrameAccumulator {
    /// What can come out of `next()`.
    package enum Step {
        case frame(ByteBuffer)
        case needsMore
        /// A length that is negative or beyond the limit.
        case badLength(Int32)
    }

    private static let eagerLimit = 1 << 20
    private static let lengthByteCount = 4
    package var maximumFrameByteCount: Int
    /// Once half of it is used, a length reserves nothing.
    var budget: InFlightBudget?
    /// What was read and not yet looked at.
    private var unread = ByteBuffer()
    /// The frame that began in an earlier read, with its length in front; empty between frames.
    private var partial = ByteBuffer()

    package init(maximumFrameByteCount: Int) { self.maximumFrameByteCount = maximumFrameByteCount }

    /// The bytes that were read and not handed out.
    var heldByteCount: Int { partial.readableBytes + unread.readableBytes }

    /// The memory that may have been reserved for a frame by its length alone.
    var reservedByteCount: Int { min(partial.capacity, Self.eagerLimit) }

    /// How many it holds once the next frame is whole: what a stranger may make it take.
    var claimedByteCount: Int { max(heldByteCount, min(nextByteCount, maximumFrameByteCount)) }

    /// How long the next frame says it is; 0 before it has.
    var nextByteCount: Int { number(in: 0..<4) ?? 0 }

    /// What the next frame begins with: a request with the number of its API.
    var nextKey: Int16? { number(in: 4..<6).map { Int16(truncatingIfNeeded: $0) } }

    private func number(in places: Range<Int>) -> Int? {
        guard heldByteCount >= places.upperBound else { return nil }
        return places.reduce(0) { number, place in
            let byte: UInt8? =
                partial.getInteger(at: partial.readerIndex + place)
                ?? unread.getInteger(at: unread.readerIndex + place - partial.readableBytes)
            return number << 8 | Int(byte ?? 0)
        }
    }

    package mutating func append(_ bytes: ByteBuffer) {
        if unread.readableBytes == 0 { unread = bytes } else { unread.writeImmutableBuffer(bytes) }
    }

    package mutating func next() -> Step { partial.readableBytes > 0 ? gather() : cut() }

    /// Lets `read` go on with a frame that was begun, as far as there is room for it: those bytes are not copied. Answers whether it got any.
    mutating func extend(by read: (UnsafeMutableRawBufferPointer) -> Int) -> Bool {
        guard unread.readableBytes == 0, let length = partial.getInteger(at: partial.readerIndex, as: Int32.self),
            isAllowed(length)
        else { return false }
        let room = min(partial.writableBytes, Self.lengthByteCount + Int(length) - partial.readableBytes)
        return room > 0
            && partial.writeWithUnsafeMutableBytes(minimumWritableBytes: room) { read(.init(rebasing: $0[..<room])) }
                > 0
    }

    /// The next frame out of what was read.
    private mutating func cut() -> Step {
        guard let length = unread.getInteger(at: unread.readerIndex, as: Int32.self) else { return setAside() }
        guard isAllowed(length) else { return .badLength(length) }
        guard unread.readableBytes >= Self.lengthByteCount + Int(length) else { return setAside() }
        unread.moveReaderIndex(forwardBy: Self.lengthByteCount)
        if unread.readableBytes == length { return .frame(exchange(&unread, with: ByteBuffer())) }
        return unread.readSlice(length: Int(length)).map { .frame($0) } ?? .needsMore
    }

    /// Completes the frame that was begun.
    private mutating func gather() -> Step {
        if partial.readableBytes < Self.lengthByteCount { take(upTo: Self.lengthByteCount) }
        guard let length = partial.getInteger(at: partial.readerIndex, as: Int32.self) else { return .needsMore }
        guard isAllowed(length) else { return .badLength(length) }
        let whole = Self.lengthByteCount + Int(length)
        take(upTo: whole)
        guard partial.readableBytes == whole else { return .needsMore }
        partial.moveReaderIndex(forwardBy: Self.lengthByteCount)
        return .frame(exchange(&partial, with: ByteBuffer()))
    }

    private func isAllowed(_ length: Int32) -> Bool { length >= 0 && Int(length) <= maximumFrameByteCount }

    /// Moves the beginning of a frame into a buffer of its own, so that it does not keep what was read before alive.
    private mutating func setAside() -> Step { unread.readableBytes > 0 ? gather() : .needsMore }

    /// Moves what was read into the partial frame until that has `count` bytes.
    private mutating func take(upTo count: Int) {
        let missing = min(count - partial.readableBytes, unread.readableBytes)
        guard missing > 0, var bytes = unread.readSlice(length: missing) else { return }
        if partial.writableBytes < missing, budget?.isUsed(halves: 1) != true {
            partial.reserveCapacity(min(count, Self.eagerLimit))
        }
        partial.writeBuffer(&bytes)
        if unread.readableBytes == 0 { unread = ByteBuffer() }
    }
}
