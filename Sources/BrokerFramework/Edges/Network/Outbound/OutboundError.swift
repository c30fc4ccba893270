package import BrokerPrimitives

/// Why a request to another node was not answered.
package struct OutboundError: Error, Sendable, CustomStringConvertible {
    package enum Reason: Hashable, Sendable {
        /// No connection could be opened.
        case connectionFailed
        /// The connection ended before the answer came; whether the request was carried out is unknown.
        case connectionClosed
        /// This side closed the connection.
        case closed
        /// No answer came in time; whether the request was carried out is unknown.
        case timedOut
        /// An answer could not be understood.
        case malformedResponse
        /// The two sides have no version of an API in common.
        case unsupportedVersion
        /// The request cannot be said in the version that was chosen.
        case invalidRequest
        /// The node does not want to tell what it speaks.
        case refused(ErrorCode)
        /// The node does not let this side in, or is not who it should be.
        case notAuthenticated
    }

    package var reason: Reason
    /// A sentence for people.
    package var message: String
    package var underlying: (any Error)?
    /// Whether the machine answered that no process listens there.
    package var isRefused = false

    package init(_ reason: Reason, _ message: String, underlying: (any Error)? = nil) {
        self.reason = reason
        self.message = message
        self.underlying = underlying
    }

    package var description: String { message }
}
