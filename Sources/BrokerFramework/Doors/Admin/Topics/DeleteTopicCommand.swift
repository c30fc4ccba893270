import ArgumentParser
import BrokerClient
import BrokerPrimitives

/// `topics delete`.
struct DeleteTopicCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete topics and all their records.",
        discussion: """
            This cannot be undone. 'broker topics delete-records' deletes only old records.

            EXAMPLES
              broker topics delete orders
              broker topics delete orders payments --if-exists
            """)

    @Argument(help: "The topics' names.", completion: .custom(Candidates.topics))
    var names: [String]
    @Flag(help: "Accept topics that are not there.")
    var ifExists = false
    @OptionGroup var connection: ConnectionOptions

    var topics: [String] { names }

    func run(with admin: AdminClient) async throws {
        let results = try await admin.deleteTopics(names)
        var report = ChangeReport("deleted", connection)
        for (name, result) in zip(names, results) {
            switch result {
            case .success: report.add(["name": name], isDone: true, "Deleted '\(name)'.")
            case .failure(let error) where ifExists && error.server == .unknownTopicOrPartition:
                report.add(["name": name], isDone: false, "'\(name)' is not there.")
            case .failure(let error): report.add(["name": name], failed: error)
            }
        }
        try report.finish()
    }
}
