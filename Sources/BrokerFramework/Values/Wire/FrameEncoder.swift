/// Writes whole frames: the size, the header, the message.
public enum FrameEncoder {
    /// Payloads in memory of at least this size are spliced rather than copied.
    public static let defaultSpliceThreshold = 16_384

    /// A response as a frame.
    @inlinable
    public static func response<Body: WireResponse>(
        _ body: Body, version: Int16, correlationID: Int32, spliceThreshold: Int = FrameEncoder.defaultSpliceThreshold
    ) throws(WireError) -> EncodedBytes {
        let header = ResponseHeader(correlationID: correlationID)
        return try frame(header, Body.apiKey.responseHeaderVersion(version), body, version, spliceThreshold)
    }

    /// A request as a frame.
    public static func request<Body: WireRequest>(
        _ body: Body, version: Int16, correlationID: Int32, clientID: String?,
        spliceThreshold: Int = FrameEncoder.defaultSpliceThreshold
    ) throws(WireError) -> EncodedBytes {
        let key = Body.apiKey
        let header = RequestHeader(
            requestApiKey: key.rawValue, requestApiVersion: version, correlationID: correlationID, clientID: clientID)
        return try frame(header, key.requestHeaderVersion(version), body, version, spliceThreshold)
    }

    @inlinable
    static func frame<Header: WireMessage, Body: WireMessage>(
        _ header: Header, _ headerVersion: Int16, _ body: Body, _ version: Int16, _ spliceThreshold: Int
    ) throws(WireError) -> EncodedBytes {
        // Most frames fit on the stack.
        try withUnsafeTemporaryAllocation(byteCount: 512, alignment: 16) { scratch throws(WireError) in
            var writer = WireWriter(splicing: .from(byteCount: spliceThreshold), within: scratch)
            writer.beginFrame()
            try writer.message(header, version: headerVersion)
            try writer.message(body, version: version)
            do throws(WireError) { try writer.endFrame() } catch {
                throw error.inMessage(Body.messageName, version: version)
            }
            return EncodedBytes(bytes: writer.copy(), splices: writer.splices, errorCodes: writer.errorCodes)
        }
    }
}
