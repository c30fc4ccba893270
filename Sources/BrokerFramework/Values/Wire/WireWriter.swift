package import BrokerPrimitives
package import NIOCore

/// Writes the primitive values of the Kafka protocol into memory that grows.
public struct WireWriter: ~Copyable {
    /// What happens to record payloads.
    @usableFromInline
    package enum Splicing: Sendable {
        /// They are copied; one that is not in memory fails the message.
        case never
        /// Deferred ones, and ones in memory of at least so many bytes, are left out, and their places remembered.
        case from(byteCount: Int)
    }

    var memory: UnsafeMutableRawPointer
    private var capacity: Int
    /// Not while it writes into the memory that it was given.
    private var ownsMemory: Bool
    /// How many bytes have been written, without spliced payloads.
    package internal(set) var count = 0
    package private(set) var splices: [EncodedBytes.Splice] = []
    /// The size of all payloads left out so far.
    package private(set) var splicedByteCount = 0
    /// The error codes written, without those that say there is none: what an answer tells of failures.
    package private(set) var errorCodes: [ErrorCode] = []
    private let splicing: Splicing
    /// The most that one frame may take, without records on disk. Every answer is within it, whatever its handler has put
    /// together; librdkafka takes no more.
    package static let frameByteCountLimit = 100_000_000
    /// Where the frame begins, which is given up when it gets too long.
    private var frameStart: Int?
    /// Places that were marked in it mean nothing then.
    private(set) var isFrameTooLong = false

    @usableFromInline
    package init(splicing: Splicing, capacity: Int = 512) {
        self.splicing = splicing
        self.capacity = max(capacity, 16)
        memory = .allocate(byteCount: self.capacity, alignment: 16)
        ownsMemory = true
    }

    /// Begins in memory that outlives the writer, and needs none of its own unless that is too small.
    @usableFromInline
    package init(splicing: Splicing, within scratch: UnsafeMutableRawBufferPointer) {
        self.splicing = splicing
        capacity = scratch.count
        memory = scratch.baseAddress!
        ownsMemory = false
    }

    deinit { if ownsMemory { memory.deallocate() } }

    /// The written bytes, until more are written.
    package var written: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: memory, count: count) }

    /// The written bytes in a buffer of their own.
    package func copy() -> ByteBuffer {
        var buffer = ByteBufferAllocator().buffer(capacity: count)
        buffer.writeBytes(written)
        return buffer
    }

    package var encoded: EncodedBytes { EncodedBytes(bytes: copy(), splices: splices, errorCodes: errorCodes) }

    /// Writes a whole message, and names it in errors.
    @inlinable
    package mutating func message<Message: WireMessage>(_ message: Message, version: Int16) throws(WireError) {
        guard Message.validVersions.contains(version) else {
            throw WireError(.unsupportedVersion, message: Message.messageName, version: version)
        }
        do {
            try message.encode(to: &self, version: version)
        } catch {
            throw error.inMessage(Message.messageName, version: version)
        }
    }

    // MARK: Errors

    @inline(never)
    package static func unrepresentable(_ field: StaticString) -> WireError {
        WireError(.unrepresentable, field: field.description)
    }

    package static func required<Value>(_ value: Value?, _ field: StaticString) throws(WireError) -> Value {
        guard let value else { throw WireError(.unexpectedNull, field: field.description) }
        return value
    }

    @inline(never)
    private static func tooLong(_ length: Int, _ field: StaticString) -> WireError {
        WireError(.tooLong(length), field: field.description)
    }

    // MARK: Frames

    /// A frame begins here: its size comes first.
    @usableFromInline
    mutating func beginFrame() {
        (frameStart, isFrameTooLong) = (count, false)
        int32(0)
    }

    /// Writes the frame's size, with that of what is spliced into it.
    @usableFromInline
    mutating func endFrame() throws(WireError) {
        guard let start = frameStart else { return }
        frameStart = nil
        guard !isFrameTooLong else { throw WireError(.tooLong(Self.frameByteCountLimit)) }
        let byteCount = count - start - 4 + splicedByteCount
        guard let size = Int32(exactly: byteCount) else { throw WireError(.tooLong(byteCount)) }
        memory.storeBytes(of: size.bigEndian, toByteOffset: start, as: Int32.self)
    }

    // MARK: Memory

    @inline(never)
    private mutating func grow(by byteCount: Int) {
        if let start = frameStart, count + byteCount - start > Self.frameByteCountLimit {
            // What follows is written over what is there, and nothing of it is sent.
            isFrameTooLong = true
            count = start
            if capacity - count >= byteCount { return }
        }
        // No room beyond the limit: only who comes here is held against it.
        let most = frameStart.map { $0 + Self.frameByteCountLimit } ?? .max
        let larger = max(min(capacity * 2, most), count + byteCount)
        let new = UnsafeMutableRawPointer.allocate(byteCount: larger, alignment: 16)
        new.copyMemory(from: memory, byteCount: count)
        if ownsMemory { memory.deallocate() }
        (memory, ownsMemory) = (new, true)
        capacity = larger
    }

    @inline(__always)
    mutating func reserve(_ byteCount: Int) {
        if capacity &- count < byteCount { grow(by: byteCount) }
    }

    @inline(__always)
    mutating func store<Value: FixedWidthInteger & BitwiseCopyable>(_ value: Value) {
        let size = MemoryLayout<Value>.size
        reserve(size)
        memory.storeBytes(of: value.bigEndian, toByteOffset: count, as: Value.self)
        count &+= size
    }

    /// Appends bytes as they are.
    @inline(never)
    package mutating func raw(_ bytes: UnsafeRawBufferPointer) {
        guard let start = bytes.baseAddress, bytes.count > 0 else { return }
        reserve(bytes.count)
        (memory + count).copyMemory(from: start, byteCount: bytes.count)
        count &+= bytes.count
    }

    // MARK: Fixed width

    // Kept out of line for the sake of build time, as in `WireReader`.

    @inline(never)
    package mutating func bool(_ value: Bool) { store(value ? Int8(1) : Int8(0)) }

    @inline(never)
    package mutating func int8(_ value: Int8) { store(value) }

    @inline(never)
    package mutating func int16(_ value: Int16) { store(value) }

    @inline(never)
    package mutating func uint16(_ value: UInt16) { store(value) }

    @inline(never)
    package mutating func int32(_ value: Int32) { store(value) }

    @inline(never)
    package mutating func int64(_ value: Int64) { store(value) }

    @inline(never)
    package mutating func float64(_ value: Double) { store(value.bitPattern) }

    @inline(never)
    package mutating func errorCode(_ value: ErrorCode) {
        store(value.rawValue)
        if value != .none { errorCodes.append(value) }
    }

    @inline(never)
    package mutating func uuid(_ value: KafkaUUID) {
        store(value.high)
        store(value.low)
    }

    // MARK: Lengths

    @inline(never)
    package mutating func unsignedVarint(_ value: UInt32) {
        var rest = value
        while rest >= 0x80 {
            store(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        store(UInt8(truncatingIfNeeded: rest))
    }

    /// A length in either style; -1 is null.
    @inline(never)
    mutating func length(
        _ length: Int, _ field: StaticString, flexible: Bool, short: Bool
    ) throws(WireError) {
        let limit = short ? Int(Int16.max) : Int(Int32.max)
        guard length <= limit else { throw Self.tooLong(length, field) }
        if flexible {
            if length < 0x7F { store(UInt8(length &+ 1)) } else { unsignedVarint(UInt32(length &+ 1)) }
        } else if short {
            store(Int16(length))
        } else {
            store(Int32(length))
        }
    }

    // MARK: Strings and bytes

    @inline(never)
    package mutating func string(_ value: String, _ field: StaticString, flexible: Bool) throws(WireError) {
        var value = value
        try length(value.utf8.count, field, flexible: flexible, short: true)
        value.withUTF8 { raw(UnsafeRawBufferPointer($0)) }
    }

    @inline(never)
    package mutating func nullableString(_ value: String?, _ field: StaticString, flexible: Bool) throws(WireError) {
        guard let value else { return try length(-1, field, flexible: flexible, short: true) }
        guard value.utf8.count > Int(Int16.max), Self.isMessage(field) else {
            return try string(value, field, flexible: flexible)
        }
        try string(Self.cut(value), field, flexible: flexible)
    }

    /// Whether a field is a sentence for people, which is better cut than not sent.
    private static func isMessage(_ field: StaticString) -> Bool { field.description.hasSuffix("ErrorMessage") }

    /// The beginning of a sentence that is too long for a string.
    private static func cut(_ sentence: String) -> String {
        let ellipsis = "…"
        let bytes = sentence.utf8
        var end = bytes.index(bytes.startIndex, offsetBy: Int(Int16.max) - ellipsis.utf8.count)
        while end.samePosition(in: sentence.unicodeScalars) == nil { bytes.formIndex(before: &end) }
        return String(sentence[..<end]) + ellipsis
    }

    @inline(never)
    package mutating func bytes(_ value: ByteBuffer, _ field: StaticString, flexible: Bool) throws(WireError) {
        try length(value.readableBytes, field, flexible: flexible, short: false)
        value.withUnsafeReadableBytes { raw($0) }
    }

    @inline(never)
    package mutating func nullableBytes(_ value: ByteBuffer?, _ field: StaticString, flexible: Bool) throws(WireError) {
        guard let value else { return try length(-1, field, flexible: flexible, short: false) }
        try bytes(value, field, flexible: flexible)
    }

    @inline(never)
    package mutating func records(_ value: RecordsPayload, _ field: StaticString, flexible: Bool) throws(WireError) {
        switch (value, splicing) {
        case (.bytes(let buffer), .never): return try bytes(buffer, field, flexible: flexible)
        case (.bytes(let buffer), .from(let least)) where buffer.readableBytes < least:
            return try bytes(buffer, field, flexible: flexible)
        case (.deferred, .never): throw WireError(.deferredPayload, field: field.description)
        default: break
        }
        precondition(value.byteCount >= 0, "a payload of negative size")
        try length(value.byteCount, field, flexible: flexible, short: false)
        splices.append(EncodedBytes.Splice(offset: count, payload: value))
        splicedByteCount += value.byteCount
    }

    @inline(never)
    package mutating func nullableRecords(
        _ value: RecordsPayload?, _ field: StaticString, flexible: Bool
    ) throws(WireError) {
        guard let value else { return try length(-1, field, flexible: flexible, short: false) }
        try records(value, field, flexible: flexible)
    }
}
