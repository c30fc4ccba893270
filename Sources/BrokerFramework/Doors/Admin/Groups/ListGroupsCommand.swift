import ArgumentParser
import BrokerClient
import BrokerPrimitives

/// `groups list`.
struct ListGroupsCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List groups.",
        discussion: """
            EXAMPLES
              broker groups list
              broker groups list --state Empty
              broker groups list --output json | jq -r .group
            """,
        aliases: ["ls"])

    @Option(help: "Only groups in this state, such as Stable or Empty; may be repeated.")
    var state: [String] = []
    @Option(help: "Only groups of this type: classic, consumer, share or streams; may be repeated.")
    var type: [String] = []
    @OptionGroup var connection: ConnectionOptions

    func run(with admin: AdminClient) async throws {
        let groups = try await admin.listGroups(states: Set(state), types: Set(type))
        output.list(
            groups, ["GROUP", "TYPE", "STATE", "PROTOCOL"],
            none: "There are no such groups. A group begins with its first member or commit."
        ) {
            [$0.id, $0.type, $0.state, $0.protocolType.isEmpty ? nil : $0.protocolType]
        } json: {
            ["group": $0.id, "type": $0.type, "state": $0.state, "protocol": $0.protocolType]
        }
    }
}
