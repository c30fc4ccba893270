import BrokerHTTP
import BrokerMetadata
import BrokerMetrics
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWorld
import Logging
import NIOCore

/// The broker's door for operators: metrics and health over HTTP. Opened before anything else, closed last.
struct OperationsServer: Sendable {
    let listener: Endpoint
    let encryption: Encryption?
    private let server: HTTPServer

    /// Opens the door as `http.listener` says; nil if it is off, or if nobody asked for it and it cannot be opened.
    ///
    /// - Parameter tls: for a door that is encrypted.
    static func start(
        _ operations: Operations, config: BrokerConfig, tls: (any TLSProvider)?, logger: Logger
    ) async throws(BrokerStartError) -> OperationsServer? {
        let plan = try HTTPListenerPlan(config)
        guard let first = plan.endpoints.first else { return nil }
        let page = SharedPage(operations)
        let encryption = plan.isEncrypted ? Encryption(try encryption(config, tls)) : nil
        if let encryption { operations.watch(["HTTP": encryption]) }
        let rules = AccessRules(token: config.text("http.token"), listener: first)
        let door = WebSocketDoor { request in
            request.path == "/console/kafka" && operations.console.map { rules.admit(request, to: $0) } ?? false
        } opened: { request, channel in
            operations.console?.open(request, channel, rules) ?? channel.close()
        }
        let handshakes = Handshakes()
        let protect: @Sendable (any Channel) throws -> Void = { channel in
            if let encryption { try handshakes.protect(channel, by: encryption.endpoint) }
        }
        let server = HTTPServer(protect: protect, door: door) { request, eventLoop in
            if let answer = ConsolePages.answer(request, operations.console, rules) {
                return eventLoop.makeSucceededFuture(answer)
            }
            return answer(request, isKnown: rules.knows(request), operations, page, eventLoop)
        }
        var failure = ""
        for endpoint in plan.endpoints {
            do {
                let port = try await SocketAddress.listen(at: endpoint.host, port: endpoint.port) {
                    try await server.listen(at: $0, handlers: [AcceptPause()])
                }
                if endpoint != first {
                    logger.info(
                        "the port for metrics and health is taken; another one is used",
                        metadata: ["wanted": "\(first.address)", "used": "\(port)"])
                }
                return OperationsServer(
                    listener: .init(name: "HTTP", host: endpoint.host, port: port), encryption: encryption,
                    server: server)
            } catch { failure = SystemError.words(for: error) }
        }
        await server.stop()
        guard !plan.isWanted else {
            throw BrokerStartError(
                "Cannot listen on \(first.address) for metrics and health: \(failure). "
                    + "Set http.listener to another address, or to 'off'.")
        }
        logger.warning(
            "no port for metrics and health can be opened; the broker goes without",
            metadata: ["wanted": "\(first.address)", "error": "\(failure)"])
        return nil
    }

    private static func encryption(
        _ config: BrokerConfig, _ tls: (any TLSProvider)?
    ) throws(BrokerStartError) -> any TLSEndpoint {
        do throws(PluginError) {
            guard let tls else { throw .reject("http.listener is to be encrypted, and this broker has no TLS.") }
            return try tls.server(config.tlsSettings(of: "HTTP"))
        } catch { throw BrokerStartError(error.message) }
    }

    func stop() async { await server.stop() }

    // MARK: Routes

    /// - Parameter isKnown: whether the client may see more than whether the broker is well.
    private static func answer(
        _ request: HTTPRequest, isKnown: Bool, _ operations: Operations, _ page: SharedPage, _ eventLoop: any EventLoop
    ) -> EventLoopFuture<HTTPResponse> {
        let isVerbose = request.query["verbose"] != nil
        if !isKnown, isVerbose || request.path == "/metrics" {
            return eventLoop.makeSucceededFuture(
                .text(
                    "Show the broker's http.token: 'Authorization: Bearer …'. Without one, ask for localhost.\n",
                    status: .unauthorized))
        }
        @Sendable func response(to report: HealthReport) -> HTTPResponse {
            var report = report
            // They may have the names of topics, and whatever a plug-in says of its failure.
            for index in report.checks.indices where !isKnown { report.checks[index].detail = "" }
            return .json(report.json(isVerbose: isVerbose), status: report.isOK ? .ok : .serviceUnavailable)
        }
        switch request.path {
        case "/metrics":
            let format: MetricsPage.Format =
                request.accepts.contains { $0.contains("application/openmetrics-text") }
                ? .openMetrics : .text
            return page.make(format, on: eventLoop).map { HTTPResponse(contentType: format.contentType, body: $0) }
        case "/livez": return operations.liveness(on: eventLoop).map { response(to: $0) }
        case "/readyz": return eventLoop.makeSucceededFuture(response(to: operations.readiness))
        case "/startupz": return eventLoop.makeSucceededFuture(response(to: operations.startup))
        case "/": return eventLoop.makeSucceededFuture(.text(index))
        default: return eventLoop.makeSucceededFuture(.text("There is nothing here. \(index)", status: .notFound))
        }
    }

    private static let index = """
        Served are:
          /console   for people
          /metrics   for Prometheus
          /livez     200 while the threads run, 503 if the process should be restarted
          /readyz    200 while clients should be sent here
          /startupz  200 once started; before, how far the recovery is
        With ?verbose the health endpoints tell every check.

        """
}
