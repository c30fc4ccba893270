internal import BrokerPrimitives
package import BrokerWire
internal import BrokerWorld
package import Synchronization

/// A connection that this side has opened to a broker or controller. Requests are pipelined: sent at once, answered in order.
///
/// May be used from any thread. One that failed stays failed; make a new one. One that nobody holds any more closes when its last
/// request is answered.
package final class OutboundConnection: Sendable {
    /// `host:port`.
    package var address: String { link.address }
    /// What the other side said it can do.
    package let versions: SupportedVersions

    let link: OutboundLink
    /// Whether answers wait for a login, which may take long at a node that is well.
    package let isLoggingIn = Atomic(false)

    private init(_ link: OutboundLink, _ versions: SupportedVersions) {
        self.versions = versions
        self.link = link
    }

    deinit { link.close() }

    /// Opens a connection and asks the other side what it speaks.
    ///
    /// - Parameter then: called once, on any thread; must not block.
    package static func open(
        host: String, port: Int, configuration: OutboundConfiguration,
        then: @escaping @Sendable (Result<OutboundConnection, OutboundError>) -> Void
    ) {
        @Sendable func end(_ result: Result<OutboundConnection, OutboundError>) {
            if case .failure(let error) = result, error.reason == .notAuthenticated {
                configuration.security.turnedAway(error)
            }
            then(result)
        }
        OutboundLink.open(host: host, port: port, configuration: configuration) { result in
            switch result {
            case .success(let link): negotiate(link, version: APIKey.apiVersions.lastVersion, end)
            case .failure(let error): end(.failure(error))
            }
        }
    }

    /// The same for callers that can wait.
    package static func open(
        host: String, port: Int, configuration: OutboundConfiguration
    ) async throws(OutboundError) -> OutboundConnection {
        try await told { open(host: host, port: port, configuration: configuration, then: $0) }.get()
    }

    /// ApiVersions in the newest version; a broker that does not know it answers in version 0 with what it has
    /// (KIP-511), and is asked again.
    private static func negotiate(
        _ link: OutboundLink, version: Int16,
        _ then: @escaping @Sendable (Result<OutboundConnection, OutboundError>) -> Void
    ) {
        let configuration = link.configuration
        let request = ApiVersionsRequest(
            clientSoftwareName: configuration.softwareName, clientSoftwareVersion: configuration.softwareVersion)
        // A machine that stands still accepts connections, and answers none.
        link.submit(request, version: version, timeoutMilliseconds: configuration.connectTimeoutMilliseconds) {
            result in
            func fail(_ error: OutboundError) {
                link.close()
                then(.failure(error))
            }
            switch result {
            case .failure(let error): fail(error)
            case .success(let response):
                switch response.errorCode {
                case .none:
                    let connection = OutboundConnection(link, SupportedVersions(response.apiKeys))
                    guard let login = configuration.security.login else { return then(.success(connection)) }
                    asynchronously { then(await connection.result(of: login)) }
                case .unsupportedVersion where version > 0:
                    let theirs = SupportedVersions(response.apiKeys)[.apiVersions]?.upperBound ?? 0
                    negotiate(link, version: max(0, min(version - 1, theirs)), then)
                case .invalidRequest where version > 0: negotiate(link, version: 0, then)
                case let error: fail(OutboundError(.refused(error), "\(link.address) refused ApiVersions: \(error)"))
                }
            }
        }
    }

    package var isOpen: Bool { link.isOpen }

    /// Calls `body` once, on any thread, when the connection has ended, from whichever side.
    package func whenClosed(_ body: @escaping @Sendable () -> Void) { link.whenClosed(body) }

    /// Sends a request in the newest version both sides speak and waits for the answer.
    ///
    /// - Parameters:
    ///   - limit: the versions in which the request can be said; all if left out.
    ///   - timeoutMilliseconds: nil for the configuration's.
    package func send<Request: WireRequest>(
        _ request: Request, within limit: ClosedRange<Int16>? = nil, timeoutMilliseconds: Int64? = nil
    ) async throws(OutboundError) -> Request.Response {
        let version = try version(of: Request.self, within: limit)
        return try await told {
            submit(request, version: version, timeoutMilliseconds: timeoutMilliseconds, completion: $0)
        }.get()
    }

    /// The newest version both sides speak.
    package func version<Request: WireRequest>(
        of request: Request.Type, within limit: ClosedRange<Int16>? = nil
    ) throws(OutboundError) -> Int16 {
        let ours = limit ?? Request.validVersions
        if let version = versions.newest(of: Request.self, within: ours) { return version }
        let answer =
            versions[Request.apiKey].map { "offers versions \($0.lowerBound) to \($0.upperBound)" }
            ?? "does not offer it"
        throw OutboundError(
            .unsupportedVersion,
            "\(Request.apiKey.name) is needed in a version from \(ours.lowerBound) to \(ours.upperBound), but the broker "
                + answer)
    }

    /// Sends a request without waiting. Requests submitted one after the other by one caller are sent in that order.
    ///
    /// - Parameter completion: called once, on the connection's event loop; must not block.
    package func submit<Request: WireRequest>(
        _ request: Request, version: Int16, timeoutMilliseconds: Int64? = nil,
        completion: @escaping @Sendable (Result<Request.Response, OutboundError>) -> Void
    ) {
        link.submit(request, version: version, timeoutMilliseconds: timeoutMilliseconds) { result in
            withExtendedLifetime(self) { completion(result) }
        }
    }

    /// The same in the newest version both sides speak, for who need not know why there is no answer.
    package func ask<Request: WireRequest>(
        _ request: Request, timeoutMilliseconds: Int64? = nil, then: @escaping @Sendable (Request.Response?) -> Void
    ) {
        guard let newest = try? version(of: Request.self) else { return then(nil) }
        submit(request, version: newest, timeoutMilliseconds: timeoutMilliseconds) { then(try? $0.get()) }
    }

    /// Sends a request that gets no answer: Produce with acks 0.
    ///
    /// - Parameter written: called once, on the connection's event loop, when the system has taken all of it, or will not.
    package func sendWithoutAnswer<Request: WireRequest>(
        _ request: Request, version: Int16, written: @escaping @Sendable (Result<Void, OutboundError>) -> Void
    ) throws(OutboundError) {
        try link.sendWithoutAnswer(request, version: version, written: written)
    }

    /// Ends the connection; what waits for answers fails.
    package func close() { link.close() }
}
