import ArgumentParser
import BrokerClient
import BrokerPrimitives

/// `topics create`.
struct CreateTopicCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Create topics.",
        discussion: """
            Without --partitions and --replication-factor the broker's defaults hold \
            (num.partitions and default.replication.factor). Configuration keys are Kafka's; times \
            and sizes may have units: 90m, 7d, 512MiB.

            --throughput and --consumers say what the topic is for, and leave the number of \
            partitions to this command.

            EXAMPLES
              broker topics create orders --partitions 6
              broker topics create clicks --throughput 200MB/s --consumers 12
              broker topics create users -c cleanup.policy=compact -c segment.ms=1h
              broker topics create orders payments --if-not-exists
              broker topics create orders --dry-run
            """)

    @Argument(help: "The topics' names: letters, digits, '.', '_' and '-'.")
    var names: [String]
    @Option(name: [.short, .long], help: "The number of partitions; it can be raised later, never lowered.")
    var partitions: Int32?
    @Option(help: "The bytes a second that will be written to the topic, as 200MB/s.")
    var throughput: String?
    @Option(help: "How many consumers of one group will read at the same time.")
    var consumers: Int32?
    @Option(name: [.short, .long], help: "How many brokers hold each partition.")
    var replicationFactor: Int16?
    @Option(name: [.short, .long], help: ArgumentHelp("A configuration; may be repeated.", valueName: "key=value"))
    var config: [ConfigSetting] = []
    @Flag(help: "Accept topics that are there already, whatever they are like.")
    var ifNotExists = false
    @Flag(help: "Only find out whether it could be done.")
    var dryRun = false
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if let partitions, partitions < 1 { throw ValidationError("--partitions must be at least 1.") }
        if let consumers, consumers < 1 { throw ValidationError("--consumers must be at least 1.") }
        if let throughput, bytesPerSecond == nil {
            throw ValidationError("--throughput '\(throughput)' is no number of bytes a second; write 200MB/s.")
        }
        if partitions != nil, throughput != nil || consumers != nil {
            throw ValidationError("--partitions says how many there are; leave out --throughput and --consumers.")
        }
        if let replicationFactor, replicationFactor < 1 {
            throw ValidationError("--replication-factor must be at least 1.")
        }
    }

    private var bytesPerSecond: Int64? { throughput.flatMap(HumanUnits.rate) }

    func run() async throws {
        let needed =
            throughput == nil && consumers == nil
            ? nil : PartitionCount.needed(throughput: bytesPerSecond, consumers: consumers)
        if let needed, output == .text {
            var out = Output()
            out.line("\(HumanUnits.count(needed.count, "partition")): \(needed.reason).")
        }
        try await connection.withAdmin { admin in
            let configs = Dictionary(config.map { ($0.key, $0.value) }, uniquingKeysWith: { $1 })
            let topics = names.map {
                NewTopic(
                    $0, partitionCount: partitions ?? needed?.count, replicationFactor: replicationFactor,
                    configs: configs)
            }
            let results = try await admin.createTopics(topics, validateOnly: dryRun)
            var report = ChangeReport("created", connection)
            for (name, result) in zip(names, results) {
                switch result {
                case .success(let topic): add(topic, to: &report)
                case .failure(let error) where ifNotExists && error.server == .topicAlreadyExists:
                    report.add(["name": name], isDone: false, "'\(name)' is there already.")
                case .failure(let error) where error.server == .invalidConfig:
                    let failure = ConfigAdvice.failure(
                        error, config.map { ($0.key, $0.value) }, ofTopic: true, servers: connection.servers)
                    report.add(["name": name], failed: failure)
                case .failure(let error): report.add(["name": name], failed: error)
                }
            }
            try report.finish()
        }
    }

    private func add(_ topic: CreatedTopic, to report: inout ChangeReport) {
        let replicas = topic.replicationFactor
        let names: JSONValue = [
            "name": topic.name, "id": topic.id, "partitions": topic.partitionCount, "replicationFactor": replicas,
        ]
        let shape =
            topic.partitionCount > 0
            ? " with \(HumanUnits.count(topic.partitionCount, "partition")), replication factor \(replicas)" : ""
        let text = dryRun ? "'\(topic.name)' could be created\(shape)." : "Created '\(topic.name)'\(shape)."
        report.add(names, isDone: !dryRun, text)
        let needed = topic.configs["min.insync.replicas"].flatMap { Int16($0) } ?? 1
        if replicas > 1, replicas <= needed {
            Output.note(
                "Producers with acks=all are refused while one of its brokers is away: min.insync.replicas is \(needed). "
                    + "Give it more replicas, or -c min.insync.replicas=\(max(1, replicas - 1)).")
        }
    }
}
