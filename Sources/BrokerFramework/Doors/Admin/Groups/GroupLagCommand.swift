import ArgumentParser
import BrokerClient
import BrokerModel
import BrokerPrimitives
import BrokerWorld

/// `groups lag`.
struct GroupLagCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lag", abstract: "Tell how far groups are behind, and whether they catch up.",
        discussion: """
            Watches the groups' commits for as long as it takes to judge: not at all for a group that has read everything, \
            otherwise a few seconds.

              caught up   everything is read
              advancing   reads at least as fast as records come
              behind      reads, but more comes than it reads: add members, or make them faster
              stalled     has members, and none has committed anything for 6 s;
                          also where only a transaction's marker is left
              unknown     a partition has no leader, is gone, or ends before the group's offset
              unread      has no members

            EXAMPLES
              broker groups lag billing
              broker groups lag --output json | jq 'select(.verdict == "stalled")'
            """)

    @Argument(help: "The groups' names; all groups if none is given.", completion: .custom(Candidates.groups))
    var names: [String] = []
    @Option var output: OutputFormat = .text
    @OptionGroup var connection: ConnectionOptions

    /// What is known of a group by now.
    private struct Progress {
        var watch = LagWatch()
        var lag: Offset = 0
        var verdict: LagWatch.Verdict?
    }

    func run() async throws {
        try await connection.withAdmin { admin in
            let groups = names.isEmpty ? try await admin.listGroups().map(\.id) : names
            guard !groups.isEmpty else { return Output.note("There are no groups.") }
            var known = Dictionary(groups.map { ($0, Progress()) }) { first, _ in first }
            var isWatching = false
            while true {
                let open = groups.filter { known[$0]?.verdict == nil }
                guard !open.isEmpty else { break }
                if isWatching { try await Task.sleep(for: .milliseconds(250)) }
                try await look(at: open, &known, admin)
                if !isWatching, known.values.contains(where: { $0.verdict == nil }) {
                    Output.note("Watching the groups' commits for a few seconds…")
                    isWatching = true
                }
            }
            write(groups.map { ($0, known[$0] ?? Progress()) })
        }
    }

    private func look(
        at groups: [String], _ known: inout [String: Progress], _ admin: AdminClient
    ) async throws {
        for id in groups {
            let group = try await admin.describeGroup(id, connection)
            let lags = try await admin.groupLag(id, others: group.members.flatMap { $0.assignment ?? [] })
            let now = admin.cluster.configuration.world.monotonicMilliseconds
            var progress = known[id] ?? Progress()
            progress.lag = DescribeGroupCommand.total(lags)
            progress.verdict = progress.watch.look(lags.values, memberCount: group.members.count, at: now)
            known[id] = progress
        }
    }

    private func write(_ groups: [(id: String, progress: Progress)]) {
        output.list(groups, ["GROUP", "LAG", "VERDICT"]) { id, progress in
            [id, "\(progress.lag)", progress.verdict?.sentence]
        } json: { id, progress in
            ["group": .string(id), "lag": .integer(progress.lag), "verdict": .optional(progress.verdict?.name)]
        }
    }
}

extension LagWatch.Verdict {
    fileprivate var name: String {
        switch self {
        case .caughtUp: "caught up"
        case .unread: "unread"
        case .advancing: "advancing"
        case .behind: "behind"
        case .stalled: "stalled"
        case .unknown: "unknown"
        }
    }

    fileprivate var sentence: String {
        switch self {
        case .caughtUp: name
        case .unread: "unread: the group has no members"
        case .advancing(nil): "advancing: it keeps up with what comes"
        case .advancing(let seconds?): "advancing: through in about \(seconds + 1) s"
        case .behind(let pace): "behind: \(pace) records/s more come than it reads"
        case .stalled: "stalled: its members commit nothing"
        case .unknown: "unknown: a partition has no leader, is gone, or ends before the group's offset"
        }
    }
}
