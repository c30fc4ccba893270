/// Writes whole frames: the size, the header, the message.
public enum FrameEncoder {
    /// Payloads in memory of at least this size are spliced rather than copied.
    public static let defaultSpliceThreshold = 16_384

    /// A response as a frame.
    public static func response<Body: WireResponse>(
        _ body: Body, version: Int16, correlationID: Int32, spliceThreshold: Int = FrameEncoder.defaultSpliceThreshold
    ) throws(WireError) -> EncodedBytes {
        try response(body, version: version, correlationID: correlationID, spliceThreshold: spliceThreshold) {
            $0.encoded
        }
    }

    /// Shows `use` the frame of a response where it was written.
    @inlinable
    package static func response<Body: WireResponse, Result>(
        _ body: Body, version: Int16, correlationID: Int32, spliceThreshold: Int = FrameEncoder.defaultSpliceThreshold,
        _ use: (borrowing WireWriter) -> Result
    ) throws(WireError) -> Result {
        let header = ResponseHeader(correlationID: correlationID)
        return try frame(header, Body.apiKey.responseHeaderVersion(version), body, version, spliceThreshold, use)
    }

    /// A request as a frame.
    public static func request<Body: WireRequest>(
        _ body: Body, version: Int16, correlationID: Int32, clientID: String?,
        spliceThreshold: Int = FrameEncoder.defaultSpliceThreshold
    ) throws(WireError) -> EncodedBytes {
        let key = Body.apiKey
        let header = RequestHeader(
            requestApiKey: key.rawValue, requestApiVersion: version, correlationID: correlationID, clientID: clientID)
        return try frame(header, key.requestHeaderVersion(version), body, version, spliceThreshold) { $0.encoded }
    }

    @inlinable
    static func frame<Header: WireMessage, Body: WireMessage, Result>(
        _ header: Header, _ headerVersion: Int16, _ body: Body, _ version: Int16, _ spliceThreshold: Int,
        _ use: (borrowing WireWriter) -> Result
    ) throws(WireError) -> Result {
        // Most frames fit on the stack.
        try withUnsafeTemporaryAllocation(byteCount: 512, alignment: 16) { scratch throws(WireError) in
            var writer = WireWriter(splicing: .from(byteCount: spliceThreshold), within: scratch)
            writer.beginFrame()
            try writer.message(header, version: headerVersion)
            try writer.message(body, version: version)
            do throws(WireError) { try writer.endFrame() } catch {
                throw error.inMessage(Body.messageName, version: version)
            }
            return use(writer)
        }
    }
}
