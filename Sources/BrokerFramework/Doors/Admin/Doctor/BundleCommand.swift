import ArgumentParser
import BrokerClient
import BrokerHTTP
import BrokerMetadata
import BrokerPrimitives
import BrokerWorld
import NIOCore

/// `broker bundle`: what a bug report needs.
struct BundleCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "bundle", abstract: "Gather what a bug report needs, without secrets.",
        discussion: """
            Runs the commands that look at a cluster and writes what they say to standard output, with the broker's metrics and health. \
            Nothing is changed. Passwords, keys and records are not in it, but the names of topics, groups and hosts are.

            EXAMPLES
              broker bundle /etc/broker/server.properties > report.txt
              broker bundle -b kafka-1:9092 --http kafka-1:9644 > report.txt
              journalctl -u broker --since -1h >> report.txt     # what the broker itself has said
            """)

    @Argument(
        help:
            "The file that the broker on this machine runs with: its directory is examined, too, and its http.token shown.",
        completion: .file(extensions: ["properties"]))
    var properties: String?

    @Option(
        help: ArgumentHelp(
            "Where the broker serves metrics and health. (default: where its file says, or localhost:9644)",
            valueName: "host:port"))
    var http: String?
    @OptionGroup var connection: ConnectionOptions

    private static let questions = [
        ["version", "--output", "json"], ["doctor"], ["cluster", "describe", "--verbose"],
        ["configs", "describe", "--all-brokers"],
        ["log-dirs"], ["topics", "list"], ["groups", "lag"], ["transactions", "list"], ["reassign", "status"],
        ["plugins", "list"],
    ]

    func run() async throws {
        let values = JoinedConfig(
            try ServerConfiguration.layers(file: properties, data: nil, port: nil, http: nil),
            schema: AdminPlugins.schemas.broker
        ).values
        let own = values["http.listener"] ?? ":9644"
        let isKnown = own.contains(":") && !own.hasSuffix(":0")
        // It would go out in the clear, or to another broker.
        let token = own.hasPrefix("https://") || !isKnown && self.http == nil ? nil : values["http.token"]
        for question in Self.questions + details() {
            let (said, code) = ask(question)
            write("broker " + question.joined(separator: " "), said.map(Self.redacted), ended: code.map { Int($0) })
        }
        let listener = isKnown ? own : ":9644"
        let http =
            http ?? listener.replacing(/^(https?:\/\/)?/, with: "").replacing(/^(0\.0\.0\.0)?:/, with: "localhost:")
        guard let address = try? BrokerAddress.list(http).first else {
            throw ValidationError("--http must be host:port.")
        }
        let host = await HostNames.system.listeningAddress(of: address.host)
        for path in ["/livez?verbose", "/readyz?verbose", "/startupz", "/metrics"] {
            let answer = try? await HTTPAnswer.of(path, host: host, port: address.port, token: token).get()
            let lines = (answer?.body ?? "nobody answers in plain HTTP").split(separator: "\n").map(String.init)
            write("http://\(http)\(path)", lines, ended: answer?.status)
        }
    }

    /// Without logins and queries in URLs, and without what is no config: that may be a line of a key.
    private static func redacted(_ line: String) -> String {
        guard line.contains("://") || line.contains("Unknown config") || line.contains("Invalid value") else {
            return line
        }
        let plain = line.replacing(/:\/\/[^\/\s]*@/, with: "://…@")
        let short = plain.replacing(/(:\/\/[^?\s]*)\?\S+/) { "\($0.1)?…" }
        return short.replacing(
            /(Unknown config|Invalid value) '.*?'(?= for '|\. Did you|[^']*$)/
        ) { "\($0.1) '…'" }
    }

    /// Questions about each broker, and about the first topics.
    private func details() -> [[String]] {
        func rows(_ question: String...) -> [JSONValue] {
            ask(question, adding: ["--output", "json"]).said.compactMap { try? JSONParser.parse($0.utf8) }
        }
        guard case .array(let brokers)? = rows("cluster", "describe").first?["brokers"] else { return [] }
        let topics = rows("topics", "list").compactMap { $0["name"]?.text }.filter { !$0.hasPrefix("-") }.prefix(200)
        return brokers.compactMap { $0["id"] }.map { ["configs", "describe", "--broker", "\($0)"] }
            + (topics.isEmpty ? [] : [["topics", "describe"] + topics])
    }

    /// Runs a command of this executable.
    private func ask(_ question: [String], adding more: [String] = []) -> (said: [String], code: Int32?) {
        ChildProcess.run([CommandLine.arguments[0]] + question + options(for: question[0]) + more)
    }

    private func options(for command: String) -> [String] {
        if command == "version" || command == "plugins" { return [] }
        let login = connection.commandConfig.map { ["--command-config", $0] } ?? []
        // Not the default address: the doctor would take it for one that may have the node's login.
        let servers = connection.bootstrapServer.map { ["--bootstrap-server", $0] } ?? []
        return servers + ["--timeout", "10"] + login
            + (command == "doctor" ? [properties ?? "--ephemeral"] : [])
    }

    private func write(_ question: String, _ answer: [String], ended code: Int?) {
        let json: JSONValue = ["question": question, "code": code, "answer": answer.joined(separator: "\n")]
        output.write(json: [json]) { out in
            out.line("== \(question)\(code.map { " (\($0))" } ?? "")")
            for line in answer { out.line(TextTable.escaped(line)) }
            out.line("")
        }
    }
}
