import BrokerPrimitives
import ArgumentParser
import BrokerClient

/// `broker bundle`: what a bug report needs.
struct BundleCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "bundle", abstract: "Gather what a bug report needs, without secrets.",
        discussion: """
            Runs the commands that look at a cluster and writes what they say to standard output, with the broker's metrics and health. \
            Nothing is changed. Passwords, keys and records are not in it, but the names of topics, groups and hosts are.

            EXAMPLES
              broker bundle > report.txt
              broker bundle -b kafka-1:9092 --http kafka-1:9644 > report.txt
              journalctl -u broker --since -1h >> report.txt     # what the broker itself has said
            """)

    @Option(help: ArgumentHelp("Where the broker serves metrics and health.", valueName: "host:port"))
    var http = "localhost:9644"
    @Option(help: "How to answer: text or json.")
    var output: OutputFormat = .text
    @OptionGroup var connection: ConnectionOptions

    private static let questions = [
        ["version", "--output", "json"], ["doctor"], ["cluster", "describe", "--verbose"],
        ["configs", "describe", "--all-brokers"],
        ["log-dirs"], ["topics", "list"], ["groups", "lag"], ["transactions", "list"], ["reassign", "status"],
        ["plugins", "list"],
    ]

    func run() async throws {
        for question in Self.questions {
            var said: [String] = []
            let code = ChildProcess.run([CommandLine.arguments[0]] + question + options(for: question[0])) {
                said.append($0)
            }
            write("broker " + question.joined(separator: " "), said, ended: code.map { Int($0) })
        }
        guard let address = try? BrokerAddress.list(http).first else {
            throw ValidationError("--http must be host:port.")
        }
        for path in ["/livez?verbose", "/readyz?verbose", "/startupz", "/metrics"] {
            let answer = HTTPProbe.get(host: address.host, port: address.port, path: path)
            write("http://\(http)\(path)", [answer?.body ?? "nobody answers"], ended: answer?.status)
        }
    }

    private func options(for command: String) -> [String] {
        if command == "version" || command == "plugins" { return [] }
        let login = command == "doctor" ? [] : connection.commandConfig.map { ["--command-config", $0] } ?? []
        return ["--bootstrap-server", connection.servers, "--timeout", "10"] + login
    }

    private func write(_ question: String, _ answer: [String], ended code: Int?) {
        var out = Output()
        switch output {
        case .text:
            out.line("== \(question)\(code.map { " (\($0))" } ?? "")")
            for line in answer { out.line(line) }
            out.line("")
        case .json:
            out.line([
                "question": .string(question), "code": code.map(JSONValue.integer) ?? .null,
                "answer": .string(answer.joined(separator: "\n")),
            ])
        }
    }
}
