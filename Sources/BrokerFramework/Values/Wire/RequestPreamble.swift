public import NIOCore

/// What a broker learns from the head of a request before it reads the body.
public enum RequestPreamble: Equatable, Sendable {
    /// The body follows in this version.
    case supported(APIKey, RequestHeader)
    /// A known API in a version nobody here speaks. Nothing behind these fields can be read. For ApiVersions the answer is
    /// version 0 with error 35 (KIP-511); for all others the connection is closed.
    case unsupportedVersion(APIKey, version: Int16, correlationID: Int32)
    /// No such API.
    case unknownKey(Int16, version: Int16, correlationID: Int32)

    /// Reads the header from the front of a frame, whose size has been taken off, and leaves the body in `buffer`.
    ///
    /// In the two unsupported cases `buffer` is left as it is.
    public static func decode(consuming buffer: inout ByteBuffer) throws(WireError) -> RequestPreamble {
        // What every version of the header begins with.
        guard let number: Int16 = buffer.getInteger(at: buffer.readerIndex),
            let version: Int16 = buffer.getInteger(at: buffer.readerIndex + 2),
            let correlationID: Int32 = buffer.getInteger(at: buffer.readerIndex + 4)
        else {
            throw WireError(
                .truncated(needed: 8, available: buffer.readableBytes), message: RequestHeader.messageName, version: 1,
                field: "CorrelationId")
        }
        guard let key = APIKey(rawValue: number) else {
            return .unknownKey(number, version: version, correlationID: correlationID)
        }
        guard version >= key.firstVersion, version <= key.lastVersion else {
            return .unsupportedVersion(key, version: version, correlationID: correlationID)
        }
        let header = try RequestHeader.decode(
            consuming: &buffer, version: key.requestHeaderVersion(version), isUntrusted: true, isHurried: true)
        return .supported(key, header)
    }
}
