import ArgumentParser
import BrokerClient
import BrokerModel
import BrokerPrimitives
import BrokerWorld

/// `groups lag`.
struct GroupLagCommand: AdminCommand {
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
    @OptionGroup var connection: ConnectionOptions

    /// What is known of a group by now.
    private struct WatchedGroup {
        let id: String
        var watch = LagWatch()
        var lag: Offset = 0
        var verdict: LagWatch.Verdict?
    }

    func run(with admin: AdminClient) async throws {
        let ids = names.isEmpty ? try await admin.listGroups().map(\.id) : names
        guard !ids.isEmpty else { return Output.note("There are no groups.") }
        var groups = ids.map { WatchedGroup(id: $0) }
        for round in 0... {
            for index in groups.indices.reversed() where groups[index].verdict == nil {
                do { try await look(at: &groups[index], admin) } catch let failure as CommandFailure
                    where names.isEmpty && failure.kind == .notFound
                { groups.remove(at: index) }
            }
            if groups.allSatisfy({ $0.verdict != nil }) { break }
            if round == 0 { Output.note("Watching the groups' commits for a few seconds…") }
            try await Task.sleep(for: .milliseconds(250))
        }
        write(groups)
    }

    private func look(at group: inout WatchedGroup, _ admin: AdminClient) async throws {
        let members = try await admin.describeGroup(group.id, connection).members
        let lags = try await admin.groupLag(group.id, others: members.flatMap { $0.assignment ?? [] })
        let now = admin.cluster.configuration.world.monotonicMilliseconds
        group.lag = DescribeGroupCommand.total(lags)
        group.verdict = group.watch.look(lags.values, memberCount: members.count, at: now)
    }

    private func write(_ groups: [WatchedGroup]) {
        output.list(groups, ["GROUP", "LAG", "VERDICT"]) { group in
            [group.id, "\(group.lag)", group.verdict.map { "\($0.words.name)\($0.words.detail)" }]
        } json: { group in
            ["group": group.id, "lag": group.lag, "verdict": group.verdict?.words.name]
        }
    }
}

extension LagWatch.Verdict {
    /// What programs are told, and what people are told beside it.
    fileprivate var words: (name: String, detail: String) {
        switch self {
        case .caughtUp: ("caught up", "")
        case .unread: ("unread", ": the group has no members")
        case .advancing(nil): ("advancing", ": it keeps up with what comes")
        case .advancing(let seconds?): ("advancing", ": through in about \(seconds + 1) s")
        case .behind(let pace): ("behind", ": \(pace) records/s more come than it reads")
        case .stalled: ("stalled", ": its members commit nothing")
        case .unknown: ("unknown", ": a partition has no leader, is gone, or ends before the group's offset")
        }
    }
}
