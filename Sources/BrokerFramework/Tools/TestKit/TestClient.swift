package import BrokerWire
package import NIOCore

/// Speaks the protocol over a raw connection, one request at a time or several ahead.
package final class TestClient {
    private enum Failure: Error { case noAnswer, answerToAnotherRequest }

    private let connection: RawConnection
    private var nextCorrelationID: Int32 = 0

    package init(port: Int) async throws { connection = try await RawConnection.open(port: port) }

    /// Sends a request; answers the correlation id to expect.
    @discardableResult
    package func send(_ request: some WireRequest, version: Int16) async throws -> Int32 {
        nextCorrelationID += 1
        let encoded = try FrameEncoder.request(
            request, version: version, correlationID: nextCorrelationID, clientID: "test", spliceThreshold: .max)
        try await connection.send(encoded.bytes)
        return nextCorrelationID
    }

    package func receive<Response: WireResponse>(_ type: Response.Type, version: Int16, id: Int32) async throws
        -> Response
    {
        guard var frame = await connection.frame() else { throw Failure.noAnswer }
        let header = try ResponseHeader.decode(
            consuming: &frame, version: Response.apiKey.responseHeaderVersion(version))
        guard header.correlationID == id else { throw Failure.answerToAnotherRequest }
        return try Response.decode(frame, version: version)
    }

    package func call<Request: WireRequest>(_ request: Request, version: Int16) async throws -> Request.Response {
        let id = try await send(request, version: version)
        return try await receive(Request.Response.self, version: version, id: id)
    }

    package func sendRaw(_ bytes: ByteBuffer) async throws { try await connection.send(bytes) }

    package func ends() async -> Bool { await connection.ends() }
}
