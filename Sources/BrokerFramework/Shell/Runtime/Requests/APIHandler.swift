package import BrokerPluginAPI
internal import BrokerPrimitives
package import BrokerWire

/// Serves one API: one type per API, named as Kafka names it.
///
/// The dispatcher decodes the request, asks the authorizer about `actions(for:)` in one call, and then calls
/// `handle(_:_:)`: on the connection's event loop if the request is quick. A handler must not block there; it answers
/// through the call, at once or later and from any thread.
package protocol APIHandler: Sendable {
    associatedtype Request: WireRequest

    /// Everything the request wants to do. The handler reads the answers from `Call.rights`.
    func actions(for request: Request) -> [AuthorizableAction]

    func handle(_ request: Request, _ call: Call<Request>)

    /// Whether `handle` takes a millisecond at most, whatever the client has put into the request. If not, it is called on
    /// another thread than the connection's, and the connection's next request waits for the answer.
    ///
    /// No by default: only what clients do all the time is worth an answer.
    func isQuick(_ request: Request) -> Bool

    /// Whether one that is not quick may take seconds, however small it is: an owner has one thread for such. No by default.
    func isLong(_ request: Request) -> Bool

    /// Whether it is one that nodes send each other, for which clients' quotas do not hold. No by default.
    func isFromNode(_ request: Request) -> Bool

    /// Whether other brokers may know better just now: requests then wait a few seconds for that to pass. No by default.
    var mayBeOutdated: Bool { get }

    /// Whether one that is not quick waits for steps of coordinators' shards, which take as long as their clients like: such have threads
    /// of their own. No by default.
    static var waitsForShards: Bool { get }

    /// A request of more bytes is decoded on another thread, too, and never quick.
    static var quickByteCount: Int { get }

    /// A request of more bytes closes its connection; `socket.request.max.bytes` holds for all.
    static var largestByteCount: Int { get }
}

extension APIHandler {
    /// The versions that are advertised. All of them are served.
    package static var versions: ClosedRange<Int16> { Request.validVersions }

    package func actions(for request: Request) -> [AuthorizableAction] { [] }

    package func isFromNode(_ request: Request) -> Bool { false }

    package func isQuick(_ request: Request) -> Bool { false }

    package func isLong(_ request: Request) -> Bool { false }

    package var mayBeOutdated: Bool { false }

    package static var waitsForShards: Bool { false }

    package static var quickByteCount: Int { 16 << 10 }

    package static var largestByteCount: Int { .max }
}

/// Serves an API that is refused as a whole: to who lacks a right to any of its actions, and with what `serve` throws.
protocol GuardedHandler: APIHandler where Request.Response: TopLevelErrorResponse {
    func serve(_ request: Request, _ call: Call<Request>) throws(KafkaError)
}

extension GuardedHandler {
    func handle(_ request: Request, _ call: Call<Request>) {
        do throws(KafkaError) {
            for action in actions(for: request) { try call.rights.check(action) }
            try serve(request, call)
        } catch { call.respond(Request.Response(error)) }
    }
}
