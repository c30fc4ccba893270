public import BrokerPrimitives
public import NIOCore

/// Encoded frames, with holes where payloads belong that were not copied.
public struct EncodedBytes: Equatable, Sendable {
    /// A payload that belongs between `bytes[..<offset]` and `bytes[offset...]`.
    public struct Splice: Equatable, Sendable {
        /// Counted in `bytes`, from its reader index, without other splices.
        public let offset: Int
        public let payload: RecordsPayload

        public init(offset: Int, payload: RecordsPayload) {
            self.offset = offset
            self.payload = payload
        }
    }

    public var bytes: ByteBuffer
    /// In the order of their offsets.
    public var splices: [Splice]
    /// The error codes in the frames, without those that say there is none.
    public var errorCodes: [ErrorCode]

    public init(bytes: ByteBuffer, splices: [Splice] = [], errorCodes: [ErrorCode] = []) {
        self.bytes = bytes
        self.splices = splices
        self.errorCodes = errorCodes
    }

    /// How many bytes go onto the connection.
    public var byteCount: Int { splices.reduce(bytes.readableBytes) { $0 + $1.payload.byteCount } }

    /// What to send, in order. Empty runs are left out; deferred ones are not.
    public func pieces() -> [RecordsPayload] {
        var (pieces, rest, sent) = ([RecordsPayload](), bytes, 0)
        for splice in splices {
            let head = rest.readSlice(length: splice.offset - exchange(&sent, with: splice.offset))
            pieces += [.bytes(head ?? ByteBuffer()), splice.payload]
        }
        return (pieces + [.bytes(rest)]).filter { $0.buffer?.readableBytes != 0 }
    }
}
