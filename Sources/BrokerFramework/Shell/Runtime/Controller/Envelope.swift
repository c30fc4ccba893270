import BrokerController
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import NIOCore

// A client's request on its way from the broker that took it to the active controller (KIP-590).

extension EnvelopeRequest {
    /// - Parameter version: which the client spoke.
    init(_ request: some WireRequest, version: Int16, client: RequestContext) throws {
        let frame = try FrameEncoder.request(
            request, version: request.nearest(to: version), correlationID: 0, clientID: client.clientID,
            spliceThreshold: .max)
        let (type, name) = PrincipalName.parts(of: client.principal)
        let principal = DefaultPrincipalData(type: type, name: name)
        self.init(
            // Without the length in front.
            requestData: frame.bytes.getSlice(
                at: frame.bytes.readerIndex + 4, length: frame.bytes.readableBytes - 4) ?? ByteBuffer(),
            requestPrincipal: try CoordinatorRecordFrame.encodeValue(principal, version: 0) as ByteBuffer,
            clientHostAddress: (try? SocketAddress(ipAddress: client.host, port: 0))?.packedIPAddress
                ?? ByteBuffer(repeating: 0, count: 4))
    }

    /// Whose request is inside.
    func client(of header: RequestHeader, listener: String) throws -> RequestContext {
        let principal: DefaultPrincipalData = try CoordinatorRecordFrame.decodeValue(
            DefaultPrincipalData.self, requestPrincipal ?? ByteBuffer())
        return RequestContext(
            principal: "\(principal.type):\(principal.name)",
            host: try SocketAddress(packedIPAddress: clientHostAddress, port: 0).ipAddress ?? "", listener: listener,
            clientID: header.clientID)
    }
}

extension EnvelopeResponse {
    init(_ response: some WireResponse, version: Int16, correlationID: Int32) throws {
        let frame = try FrameEncoder.response(
            response, version: version, correlationID: correlationID, spliceThreshold: .max)
        self.init(
            responseData: frame.bytes.getSlice(
                at: frame.bytes.readerIndex + 4, length: frame.bytes.readableBytes - 4))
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
        min(max(version, apiKey.firstVersion), apiKey.lastStableVersion)
    }

    fileprivate func nearest(to version: Int16) -> Int16 { Self.nearest(to: version) }
}
