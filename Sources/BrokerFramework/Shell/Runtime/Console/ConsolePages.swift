import BrokerHTTP
import BrokerPrimitives
import NIOCore

/// The console's files, which anybody may have, and what it must know of this broker.
enum ConsolePages {
    private static let types = [
        "html": "text/html; charset=utf-8", "css": "text/css; charset=utf-8", "js": "text/javascript; charset=utf-8",
        "svg": "image/svg+xml", "txt": "text/plain; charset=utf-8",
    ]

    private static let files = Dictionary(
        uniqueKeysWithValues: EmbeddedFiles.texts(in: "Console") + [("protocol.txt", protocolText)])

    /// What the page goes by to speak Kafka's protocol: the names of the errors, and the requests in the notation of
    /// `Protocol`, without comments and the room between columns, which are for people.
    private static var protocolText: String {
        let errors = ErrorCode.known.map { "error \($0.rawValue) \($0)" }
        let schemas = EmbeddedFiles.texts(in: "Protocol/requests").flatMap { _, text in
            text.split(separator: "\n").filter { !$0.hasPrefix("#") }.map { line -> String in
                line.prefix { $0 == " " } + line.split(separator: " ").joined(separator: " ")
            }
        }
        return (errors + schemas).joined(separator: "\n")
    }

    /// Nil for what is none of the console's.
    static func answer(_ request: HTTPRequest, _ console: ConsoleDoor?, _ rules: AccessRules) -> HTTPResponse? {
        guard request.path == "/console" || request.path.hasPrefix("/console/") else { return nil }
        guard let console else {
            return .text(
                "The console is off (http.console), not ready yet, or there is no listener for it: one for clients that log in, "
                    + "other than the nodes' own, or PLAINTEXT where all are.\n", status: .serviceUnavailable)
        }
        let name = String(request.path.dropFirst("/console/".count))
        if name == "facts" {
            return rules.admit(request, to: console)
                ? .json(console.facts)
                : .text(
                    "Set http.token, or have http.listener on 127.0.0.1 and open it there.\n", status: .unauthorized)
        }
        guard let text = files[name.isEmpty ? "index.html" : name] else {
            return .text("There is nothing here.\n", status: .notFound)
        }
        let type = types[name.split(separator: ".").last.map(String.init) ?? "html"] ?? types["html"] ?? ""
        return HTTPResponse(contentType: type, body: ByteBuffer(string: text))
    }
}
