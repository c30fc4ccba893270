import BrokerNetwork
import BrokerPluginAPI
import BrokerWire
import NIOCore

/// A request whose header is read. Without its body: what is read together with that would stay as long as the request.
struct Arrival: Sendable {
    let version: Int16
    let correlationID: Int32
    var clientID: String?
    let byteCount: Int
    let peer: Peer
    let reply: Reply

    /// Bytes behind the request are left alone, as Kafka does: librdkafka sends some after Metadata.
    func decode<Request: WireRequest>(_ body: ByteBuffer, isTrusted: Bool = false, isHurried: Bool = false)
        throws(WireError) -> Request
    {
        var body = body
        return try Request.decode(consuming: &body, version: version, isUntrusted: !isTrusted, isHurried: isHurried)
    }

    /// Lets it count for what it takes while it waits for so many partitions: each has its closures, and its part of the answer.
    func count(partitions: Int) { reply.count(as: byteCount + 512 * min(partitions, 500_000)) }

    var context: RequestContext {
        RequestContext(principal: peer.principal, host: peer.host, listener: peer.listener, clientID: clientID)
    }
}
