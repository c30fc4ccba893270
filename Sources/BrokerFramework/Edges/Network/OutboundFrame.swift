package import BrokerPluginAPI
package import BrokerWire
package import NIOCore

/// A reply on its way to a socket: bytes, and ranges of files among them, which a connection sends by sendfile if it can.
package struct OutboundFrame: Sendable {
    var bytes: ByteBuffer
    /// What goes between the bytes; nothing, as a rule.
    var splices: [EncodedBytes.Splice]
    var regions: [StorageRegion]

    /// - Parameter regions: for the deferred payloads, in their order.
    package init(_ bytes: ByteBuffer, splices: [EncodedBytes.Splice] = [], regions: [StorageRegion] = []) {
        self.bytes = bytes
        self.splices = splices
        self.regions = regions
    }

    /// What it takes of memory; ranges of files take none.
    var memoryByteCount: Int { splices.reduce(bytes.readableBytes) { $0 + ($1.payload.buffer?.readableBytes ?? 0) } }
}
