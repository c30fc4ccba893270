import ArgumentParser
import BrokerClient
import BrokerModel

/// `reassign`: which brokers have the partitions.
struct ReassignCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reassign", abstract: "Move partitions between brokers.",
        discussion: """
            A plan changes nothing: it shows what would move and how much that copies. While partitions move, clients go on; the \
            old replicas stay until the new ones have everything.

            EXAMPLES
              broker reassign plan                                  # even out the load, by racks and sizes
              broker reassign plan --replication-factor 3 --out plan.json
              broker reassign apply plan.json --watch
              broker reassign apply plan.json --throttle 50MB --watch
              broker reassign status
            """,
        subcommands: [
            PlanReassignmentCommand.self, ApplyReassignmentCommand.self, ReassignmentStatusCommand.self,
            CancelReassignmentCommand.self, UnthrottleCommand.self,
        ])
}

/// `reassign plan`.
struct PlanReassignmentCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "plan", abstract: "Show where partitions should be, and what it costs to bring them there.")

    @Argument(help: "The topics; all if left out.", completion: .custom(Candidates.topics))
    var topics: [String] = []
    @Option(
        help: ArgumentHelp("A broker that may have replicas; may be repeated. All if left out.", valueName: "id"),
        completion: .custom(Candidates.brokers))
    var broker: [Int32] = []
    @Option(help: "How many replicas each partition is to have; as many as now if left out.")
    var replicationFactor: Int?
    @Option(help: "A file for 'broker reassign apply', in the form of kafka-reassign-partitions.", completion: .file())
    var out: String?
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if let replicationFactor, replicationFactor < 1 {
            throw ValidationError("--replication-factor must be at least 1.")
        }
    }

    func run(with admin: AdminClient) async throws {
        let desk = ReassignmentDesk(admin: admin)
        let plan = try await desk.plan(
            topics: Set(topics).sorted(), brokers: broker.isEmpty ? nil : broker,
            replicationFactor: replicationFactor)
        if let out { try TextFile.write(ReassignmentFile.text(plan.changes), to: out) }
        ReassignmentDesk.show(plan, output)
        if output == .text, let out, !plan.changes.isEmpty {
            Output.note("Written to \(out). Carry it out with: broker reassign apply \(out)")
        }
    }
}

/// `reassign apply`.
struct ApplyReassignmentCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "apply", abstract: "Begin to move partitions to where a plan wants them.")

    @Argument(help: "The plan.", completion: .file(extensions: ["json"]))
    var plan: String
    @Flag(help: "Return when everything is there.")
    var watch = false
    @Option(
        help: ArgumentHelp(
            "How much each broker may copy in a second, so that clients go on undisturbed.", valueName: "50MB"))
    var throttle: String?
    @OptionGroup var connection: ConnectionOptions

    private var rate: Int64? { throttle.flatMap(HumanUnits.rate) }

    func validate() throws {
        if throttle != nil, rate.map({ $0 > 0 }) != true {
            throw ValidationError("--throttle is a size with its unit, like 50MB.")
        }
    }

    func run() async throws {
        let targets = try ReassignmentFile.read(plan)
        try await connection.withAdmin(topics: Set(targets.map(\.partition.topic)).sorted(), isStream: true) {
            admin in
            let (desk, limit) = (ReassignmentDesk(admin: admin), ReassignmentThrottle(admin: admin))
            var isLimited = rate != nil
            // Also where the plan is refused: some of it may be on its way.
            defer {
                if isLimited { Output.note("Take the limit away when everything is there: broker reassign unthrottle") }
            }
            if let rate { try await limit.begin(rate, for: targets) }
            try await desk.apply(targets)
            Output.note("\(HumanUnits.count(targets.count, "partition")) on the way; see 'broker reassign status'.")
            if watch {
                try await desk.waitForArrival(at: targets)
                Output.note("Done.")
            }
            // The limit is also that of other moves.
            guard isLimited, watch, try await admin.listReassignments().isEmpty else { return }
            try await limit.end()
            isLimited = false
        }
    }
}

/// `reassign unthrottle`.
struct UnthrottleCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "unthrottle", abstract: "Let replicas be copied as fast as they can be.")

    @OptionGroup var connection: ConnectionOptions

    func run(with admin: AdminClient) async throws {
        try await ReassignmentThrottle(admin: admin).end()
        Output.note("No replica is held to a rate.")
    }
}

/// `reassign status`.
struct ReassignmentStatusCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show which partitions are on their way, and how far.")

    @Flag(help: "Return when everything is there.")
    var watch = false
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        try await connection.withAdmin(isStream: true) { admin in
            let desk = ReassignmentDesk(admin: admin)
            if watch { try await desk.waitForTheEnd() }
            let moves = try await desk.progress()
            output.write(json: moves.map(\.json)) { out in
                guard !moves.isEmpty else { return out.line("No partition is on its way.") }
                out.table(moves, ["PARTITION", "REPLICAS", "ADDING", "REMOVING", "COPIED", "OF"]) { $0.row }
            }
        }
    }
}

/// `reassign cancel`.
struct CancelReassignmentCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "cancel", abstract: "Leave partitions that are on their way where they were.")

    @Argument(help: "The topics; all if left out.", completion: .custom(Candidates.topics))
    var topics: [String] = []
    @OptionGroup var connection: ConnectionOptions

    func run(with admin: AdminClient) async throws {
        for topic in topics { _ = try await admin.describeTopic(topic) }
        let moves = try await admin.listReassignments().map(\.partition)
            .filter { topics.isEmpty || topics.contains($0.topic) }
        try await ReassignmentDesk(admin: admin).apply(moves.map { ($0, nil) })
        Output.note("\(HumanUnits.count(moves.count, "partition")) left where they were.")
        Output.note("If they were throttled, take the limit away: broker reassign unthrottle")
    }
}
