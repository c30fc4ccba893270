import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import NIOCore

// A client's request on its way from the broker that took it to the active controller (KIP-590).

extension EnvelopeRequest {
    /// Kafka has no field for the listener that the client came by, and passes over tags that it does not know. Plug-ins must not
    /// take clients for those who reach the controllers' listener.
    private static let listenerTag: UInt32 = 1000

    /// - Parameter version: which the client spoke.
    init(_ request: some WireRequest, version: Int16, client: RequestContext) throws {
        let frame = try FrameEncoder.request(
            request, version: type(of: request).nearest(to: version), correlationID: 0, clientID: client.clientID,
            spliceThreshold: .max)
        let parts = PrincipalName.parts(of: client.principal)
        let principal = DefaultPrincipalData(
            type: parts.type, name: parts.name,
            unknownTaggedFields: [.init(tag: Self.listenerTag, bytes: ByteBuffer(string: client.listener))])
        self.init(
            // Without the length in front.
            requestData: ByteBuffer(frame.bytes.readableBytesView.dropFirst(4)),
            requestPrincipal: try CoordinatorRecordFrame.encodeValue(principal, version: 0) as ByteBuffer,
            clientHostAddress: (try? SocketAddress(ipAddress: client.host, port: 0))?.packedIPAddress
                ?? ByteBuffer(repeating: 0, count: 4))
    }

    /// Whose request is inside.
    ///
    /// - Parameter listener: that the envelope came by; it counts where a broker does not tell its client's.
    func client(of header: RequestHeader, listener: String) throws -> RequestContext {
        let principal: DefaultPrincipalData = try CoordinatorRecordFrame.decodeValue(
            DefaultPrincipalData.self, requestPrincipal ?? ByteBuffer())
        let told = principal.unknownTaggedFields.first { $0.tag == Self.listenerTag }
        return RequestContext(
            principal: "\(principal.type):\(principal.name)",
            host: try SocketAddress(packedIPAddress: clientHostAddress, port: 0).ipAddress ?? "",
            listener: told.map { String(buffer: $0.bytes) } ?? listener,
            clientID: header.clientID)
    }
}

extension EnvelopeResponse {
    init(_ response: some WireResponse, version: Int16, correlationID: Int32) throws {
        let frame = try FrameEncoder.response(
            response, version: version, correlationID: correlationID, spliceThreshold: .max)
        self.init(responseData: ByteBuffer(frame.bytes.readableBytesView.dropFirst(4)))
    }

    /// The answer inside; nil if there is none.
    func response<Request: WireRequest>(to request: Request.Type, version: Int16) throws -> Request.Response? {
        guard errorCode == .none, var body = responseData else { return nil }
        let version = Request.nearest(to: version)
        _ = try ResponseHeader.decode(consuming: &body, version: Request.apiKey.responseHeaderVersion(version))
        return try Request.Response.decode(body, version: version)
    }
}

extension WireRequest {
    /// The version closest to one that may be another API's: topics are also created by who asks for metadata.
    fileprivate static func nearest(to version: Int16) -> Int16 {
        min(max(version, apiKey.firstVersion), apiKey.lastVersion)
    }
}
