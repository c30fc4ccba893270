package import NIOCore
internal import NIOHTTP1

/// A request without a body, as all requests served here are.
package struct HTTPRequest: Sendable {
    /// Without the query, as it was sent.
    package var path: String
    /// The parameters behind the `?`; one without `=` has an empty value.
    package var query: [String: String]
    /// What the client would take, as the header Accept says.
    package var accepts: [String]
    /// What the client shows to be let in (RFC 6750); nil for nothing.
    package var token: String?
    /// The name by which the client has found the server, without the port.
    package var host: String

    init(_ head: HTTPRequestHead) {
        accepts = head.headers["Accept"]
        let address = head.headers.first(name: "Host") ?? ""
        // An IPv6 address has colons, too.
        let end =
            address.hasPrefix("[")
            ? address.firstIndex(of: "]").map(address.index(after:)) : address.firstIndex(of: ":")
        host = String(address[..<(end ?? address.endIndex)])
        let words = (head.headers.first(name: "Authorization") ?? "").split(separator: " ", maxSplits: 1)
        token = words.count == 2 && words[0].lowercased() == "bearer" ? String(words[1]) : nil
        let parts = head.uri.split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
        path = String(parts[0])
        query = [:]
        for pair in parts.dropFirst().first?.split(separator: "&") ?? [] {
            let halves = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            query[String(halves[0])] = halves.count > 1 ? Self.decoded(halves[1]) : ""
        }
    }

    /// With `%2F` and `+` as what they stand for.
    private static func decoded(_ text: Substring) -> String {
        var (rest, bytes) = (text.utf8[...], [UInt8]())
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "%"),
                let escaped = UInt8(String(decoding: rest.prefix(2), as: UTF8.self), radix: 16)
            {
                bytes.append(escaped)
                rest = rest.dropFirst(2)
            } else {
                bytes.append(byte == UInt8(ascii: "+") ? UInt8(ascii: " ") : byte)
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}

/// A whole answer.
package struct HTTPResponse: Sendable {
    package enum Status: Int, Sendable {
        case ok = 200
        case unauthorized = 401
        case notFound = 404
        case methodNotAllowed = 405
        case contentTooLarge = 413
        case internalServerError = 500
        case serviceUnavailable = 503
    }

    package var status: Status
    package var contentType: String
    package var body: ByteBuffer

    package init(status: Status = .ok, contentType: String, body: ByteBuffer) {
        self.status = status
        self.contentType = contentType
        self.body = body
    }

    package static func text(_ text: String, status: Status = .ok) -> HTTPResponse {
        HTTPResponse(status: status, contentType: "text/plain; charset=utf-8", body: ByteBuffer(string: text))
    }

    package static func json(_ text: String, status: Status = .ok) -> HTTPResponse {
        HTTPResponse(status: status, contentType: "application/json", body: ByteBuffer(string: text + "\n"))
    }
}
