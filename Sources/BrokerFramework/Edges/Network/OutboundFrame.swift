package import BrokerPluginAPI
package import BrokerWire
package import NIOCore

/// A reply on its way to a socket: bytes, and ranges of files among them, which a connection sends by sendfile if it can.
package struct OutboundFrame: Sendable {
    package enum Piece: Sendable {
        case bytes(ByteBuffer)
        case region(StorageRegion)

        package var byteCount: Int {
            switch self {
            case .bytes(let bytes): bytes.readableBytes
            case .region(let region): region.count
            }
        }
    }

    package var head: ByteBuffer
    /// What follows; nothing, as a rule.
    package var rest: [Piece]

    package init(_ head: ByteBuffer, _ rest: [Piece] = []) {
        self.head = head
        self.rest = rest
    }

    /// - Parameter regions: for the deferred payloads, in their order.
    package init(_ encoded: EncodedBytes, regions: [StorageRegion]) {
        self.init(encoded.bytes)
        guard let first = encoded.splices.first else { return }
        var (bytes, regions) = (encoded.bytes, regions.makeIterator())
        head = bytes.readSlice(length: first.offset) ?? ByteBuffer()
        rest.reserveCapacity(2 * encoded.splices.count)
        for (index, splice) in encoded.splices.enumerated() {
            switch splice.payload {
            case .bytes(let payload): rest.append(.bytes(payload))
            case .deferred: if let region = regions.next() { rest.append(.region(region)) }
            }
            let count =
                index + 1 < encoded.splices.count
                ? encoded.splices[index + 1].offset - splice.offset : bytes.readableBytes
            if count > 0, let between = bytes.readSlice(length: count) { rest.append(.bytes(between)) }
        }
    }

    package var byteCount: Int { rest.reduce(head.readableBytes) { $0 + $1.byteCount } }
}
