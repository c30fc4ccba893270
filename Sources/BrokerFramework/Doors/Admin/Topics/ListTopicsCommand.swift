import ArgumentParser
import BrokerClient
import BrokerPrimitives

/// `topics list`.
struct ListTopicsCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List topics.",
        discussion: """
            Topics of the broker itself, such as __consumer_offsets, are left out unless asked for.

            EXAMPLES
              broker topics list
              broker topics list --internal --output json | jq -r .name
            """,
        aliases: ["ls"])

    @Flag(help: "Also list the broker's own topics.")
    var `internal` = false
    @OptionGroup var connection: ConnectionOptions

    func run(with admin: AdminClient) async throws {
        let topics = try await admin.listTopics(includingInternal: self.internal)
        output.list(
            topics, ["NAME", "PARTITIONS", "REPLICAS"],
            none: "There are no topics. Create one with 'broker topics create NAME'."
        ) {
            [$0.name, "\($0.partitions.count)", "\($0.partitions.first?.replicas.count ?? 0)"]
        } json: {
            [
                "name": $0.name, "id": "\($0.id)", "partitions": $0.partitions.count,
                "replicas": $0.partitions.first?.replicas.count ?? 0, "internal": $0.isInternal,
            ]
        }
    }
}
