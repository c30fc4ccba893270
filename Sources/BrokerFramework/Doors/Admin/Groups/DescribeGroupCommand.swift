import ArgumentParser
import BrokerClient
import BrokerModel
import BrokerPrimitives

/// `groups describe`.
struct DescribeGroupCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "describe", abstract: "Describe a group: state, lag of each partition, members.",
        discussion: """
            COMMITTED is the next record the group reads, END the next one to be written, LAG \
            the records in between; it also counts those that were compacted away. Every partition \
            of the topics is shown; one without a commit has everything still to be read. \
            'broker groups lag' tells whether the group catches up.

            EXAMPLES
              broker groups describe billing
              broker groups describe --all
              broker groups describe billing --output json | jq .lag
            """)

    @Argument(help: "The groups' names.", completion: .custom(Candidates.groups))
    var names: [String] = []
    @Flag(help: "Describe every group.")
    var all = false
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if names.isEmpty != all { throw ValidationError("Name the groups to describe, or use --all.") }
    }

    func run(with admin: AdminClient) async throws {
        let groups = all ? try await admin.listGroups().map(\.id) : names
        var out = Output()
        for id in groups {
            let group: GroupDescription
            do { group = try await admin.describeGroup(id, connection) } catch let failure as CommandFailure
                where all && failure.kind == .notFound
            { continue }
            let held = group.members.flatMap { $0.assignment ?? [] }
            let progress = try await admin.groupLag(group.id, others: held)
            switch output {
            case .text:
                out.beginParagraph()
                write(group, progress, to: &out)
            case .json: out.line(json(group, progress))
            }
        }
    }

    private typealias Lags = [TopicPartition: PartitionLag]

    private func owners(_ group: GroupDescription) -> [TopicPartition: GroupDescription.Member] {
        var owners: [TopicPartition: GroupDescription.Member] = [:]
        for member in group.members { for partition in member.assignment ?? [] { owners[partition] = member } }
        return owners
    }

    private func write(_ group: GroupDescription, _ lags: Lags, to out: inout Output) {
        let how = group.assignor.isEmpty ? "" : ", shared out by \(TextTable.escaped(group.assignor))"
        let members = HumanUnits.count(group.members.count, "member")
        out.line(
            "Group '\(TextTable.escaped(group.id))': \(group.state), \(members)\(how); coordinator \(group.coordinator.id) at \(group.coordinator.address)"
        )
        if let remark = Self.remark(group, lags) { out.line("  " + remark) }
        if !lags.isEmpty {
            let owners = owners(group)
            let sorted = lags.sorted { $0.key < $1.key }
            out.table(sorted, ["TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "MEMBER"], indent: 2) {
                partition, lag in
                [
                    partition.topic, "\(partition.partition)", lag.committed?.offset.description,
                    lag.endOffset?.description, lag.lag?.description, owners[partition]?.id,
                ]
            }
            out.line("  Lag in all: \(Self.total(lags))")
            for topic in Self.missingTopics(lags) {
                out.line(
                    "  Topic '\(TextTable.escaped(topic))' has no leader, or is not there any more; if it was deleted, 'broker groups delete-offsets' forgets what was committed."
                )
            }
        }
        guard !group.members.isEmpty else { return }
        out.line("Members")
        out.table(group.members, ["MEMBER", "INSTANCE", "CLIENT", "HOST", "PARTITIONS"], indent: 2) { member in
            [member.id, member.instanceID, member.clientID, member.host, member.assignment.map { "\($0.count)" }]
        }
    }

    /// What has to be known to read the rest; nil if it speaks for itself.
    static func remark(_ group: GroupDescription, _ lags: [TopicPartition: PartitionLag]) -> String? {
        switch group.state {
        case "PreparingRebalance":
            return
                "It waits for its members to join before it shares out the partitions; a group that begins waits as long as group.initial.rebalance.delay.ms says, 3 s by default."
        case "CompletingRebalance": return "Its members have joined, and one of them is sharing out the partitions."
        case _ where lags.isEmpty && group.members.isEmpty:
            return "Nothing is committed: nothing ever was, or the topics were deleted, and the commits with them."
        default: return nil
        }
    }

    /// What is still to be read, as far as that is known.
    static func total(_ lags: [TopicPartition: PartitionLag]) -> Offset {
        lags.values.reduce(0) { $0 &+ ($1.lag ?? 0) }
    }

    /// Topics that something is committed of and no partition of which has a log.
    static func missingTopics(_ lags: [TopicPartition: PartitionLag]) -> [String] {
        let withLog = lags.filter { $0.value.endOffset != nil }.keys.map(\.topic)
        return Set(lags.keys.map(\.topic)).subtracting(withLog).sorted()
    }

    private func json(_ group: GroupDescription, _ lags: Lags) -> JSONValue {
        let owners = owners(group)
        let partitions = lags.sorted { $0.key < $1.key }.map { partition, lag in
            partition.json.merged([
                "committed": lag.committed?.offset, "metadata": lag.committed?.metadata, "start": lag.startOffset,
                "end": lag.endOffset, "lag": lag.lag, "member": owners[partition]?.id,
            ])
        }
        let members = group.members.objects { member in
            [
                "id": member.id, "instance": member.instanceID, "client": member.clientID, "host": member.host,
                "assignment": member.assignment,
            ]
        }
        return [
            "group": group.id, "type": group.type, "state": group.state, "protocol": group.protocolType,
            "assignor": group.assignor, "coordinator": group.coordinator.id, "lag": Self.total(lags),
            "partitions": partitions, "members": members,
        ]
    }
}
