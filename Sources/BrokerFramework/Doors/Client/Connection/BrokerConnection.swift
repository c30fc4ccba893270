internal import BrokerNetwork
internal import BrokerPrimitives
public import BrokerWire

/// One connection to one broker. Requests are pipelined: sent at once, answered in order.
///
/// May be used from any thread. A connection that failed stays failed; make a new one. One that nobody holds any more
/// closes.
public final class BrokerConnection: Sendable {
    public let address: BrokerAddress
    private let outbound: OutboundConnection

    private init(_ outbound: OutboundConnection, to address: BrokerAddress) {
        self.address = address
        self.outbound = outbound
    }

    /// Opens a connection and asks the broker what it speaks.
    public static func open(
        to address: BrokerAddress, configuration: ClientConfiguration
    ) async throws(ClientError) -> BrokerConnection {
        do throws(OutboundError) {
            let outbound = try await OutboundConnection.open(
                host: address.host, port: address.port, configuration: OutboundConfiguration(configuration))
            return BrokerConnection(outbound, to: address)
        } catch { throw ClientError(error) }
    }

    /// What the broker said it can do.
    public var versions: SupportedVersions { outbound.versions }

    public var isOpen: Bool { outbound.isOpen }

    /// Sends a request in the newest version both sides speak and waits for the answer.
    ///
    /// - Parameters:
    ///   - limit: the versions in which the request can be said.
    ///   - timeoutMilliseconds: nil for the configuration's.
    public func send<Request: WireRequest>(
        _ request: Request, within limit: ClosedRange<Int16>? = nil, timeoutMilliseconds: Int64? = nil
    ) async throws(ClientError) -> Request.Response {
        do throws(OutboundError) {
            return try await outbound.send(request, within: limit, timeoutMilliseconds: timeoutMilliseconds)
        } catch { throw ClientError(error) }
    }

    /// Sends, and throws the error that the answer has for the whole request, as one about `what`.
    @discardableResult
    func ask<Request: WireRequest>(
        _ request: Request, within limit: ClosedRange<Int16>? = nil, about what: String
    ) async throws(ClientError) -> Request.Response where Request.Response: TopLevelErrorResponse {
        let response = try await send(request, within: limit)
        try response.errorCode.check(what)
        return response
    }

    /// The newest version both sides speak.
    func version<Request: WireRequest>(
        of request: Request.Type, within limit: ClosedRange<Int16>? = nil
    ) throws(ClientError) -> Int16 {
        do { return try outbound.version(of: request, within: limit) } catch { throw ClientError(error) }
    }

    /// Sends a request without waiting. Requests submitted one after the other by one caller are sent in that order.
    ///
    /// - Parameter completion: called once, on the connection's event loop; must not block.
    func submit<Request: WireRequest>(
        _ request: Request, version: Int16,
        completion: @escaping @Sendable (Result<Request.Response, ClientError>) -> Void
    ) {
        outbound.submit(request, version: version) { completion($0.mapError { ClientError($0) }) }
    }

    /// Sends a request that gets no answer: Produce with acks 0.
    ///
    /// - Parameter written: called once, on the connection's event loop, when the system has taken all of it, or will not.
    func sendWithoutAnswer<Request: WireRequest>(
        _ request: Request, version: Int16, written: @escaping @Sendable (Result<Void, ClientError>) -> Void
    ) throws(ClientError) {
        do throws(OutboundError) {
            try outbound.sendWithoutAnswer(request, version: version) { written($0.mapError { ClientError($0) }) }
        } catch { throw ClientError(error) }
    }

    /// Ends the connection; what waits for answers fails.
    public func close() { outbound.close() }
}

extension OutboundConfiguration {
    fileprivate init(_ configuration: ClientConfiguration) {
        self.init(clientID: configuration.clientID, softwareName: "swift-broker-client", softwareVersion: "1.0.0")
        connectTimeoutMilliseconds = configuration.connectTimeoutMilliseconds
        requestTimeoutMilliseconds = configuration.requestTimeoutMilliseconds
        maximumResponseByteCount = configuration.maximumResponseByteCount
        security = configuration.security.outbound
    }
}

extension ClientError {
    fileprivate init(_ error: OutboundError) {
        let code: Code
        var server: ErrorCode?
        switch error.reason {
        case .connectionFailed: code = .connectionFailed
        case .connectionClosed: code = .connectionClosed
        case .closed:
            self = .closed
            return
        case .timedOut: code = .timedOut
        case .malformedResponse: code = .malformedResponse
        case .unsupportedVersion: code = .unsupportedVersion
        case .invalidRequest: code = .invalidArgument
        case .refused(let error): (code, server) = (.server, error)
        case .notAuthenticated: code = .notAuthenticated
        }
        self.init(code, error.message, server: server, underlying: error.underlying)
    }
}
