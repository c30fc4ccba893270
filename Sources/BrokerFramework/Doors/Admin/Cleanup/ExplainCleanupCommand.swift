import ArgumentParser
import BrokerClient
import BrokerModel
import BrokerPrimitives

/// `cleanup explain`.
struct ExplainCleanupCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "explain", abstract: "Show which policy keeps or removes a record, when, and why.",
        discussion: """
            Goes by the log as it is now: what is written later may change it.

            EXAMPLES
              broker cleanup explain --topic orders --partition 0 --offset 4711
              broker cleanup explain --topic orders --offset 4711 -c retention.ms=1d
            """)

    @Option(name: [.short, .long], help: "The topic.", completion: .custom(Candidates.topics))
    var topic: String
    @Option(name: [.short, .long], help: "The record's partition.")
    var partition: PartitionIndex = 0
    @Option(name: [.short, .long], help: "The record's offset.")
    var offset: Offset
    @OptionGroup var tried: TriedConfigs
    @OptionGroup var connection: ConnectionOptions

    var topics: [String] { [topic] }

    func run(with admin: AdminClient) async throws {
        let place = try await admin.partitions([partition], of: topic)[0]
        let (verdicts, isInActiveSegment) = try await admin.explainCleanup(
            of: offset, in: place, configs: tried.values)
        let json = place.json.merged([
            "offset": offset, "inActiveSegment": isInActiveSegment, "policies": verdicts.map(Self.json),
        ])
        output.write(json: [json]) { out in
            for verdict in verdicts { out.line(Self.sentence(verdict)) }
            if isInActiveSegment {
                out.line(
                    "Its segment is written to, and cleaned once it is sealed: by segment.ms, segment.bytes, or as soon as a policy's promise wants it."
                )
            }
        }
    }

    /// `compact removes it with its next pass, because offset 42 has the same key.`
    static func sentence(_ verdict: CleanupVerdict) -> String {
        let end = verdict.reason.map { ", because \($0)." } ?? "."
        guard let isRemoved = verdict.isRemoved else { return "What \(verdict.policy) does is not known\(end)" }
        guard isRemoved else { return "\(verdict.policy) keeps it\(end)" }
        let time = verdict.time.map { "from \(Timestamps.format($0)) on" } ?? "with its next pass"
        return "\(verdict.policy) removes it \(time)\(end)"
    }

    private static func json(_ verdict: CleanupVerdict) -> JSONValue {
        [
            "name": verdict.policy, "removes": verdict.isRemoved,
            "at": verdict.time.map(Timestamps.format), "reason": verdict.reason,
        ]
    }
}
