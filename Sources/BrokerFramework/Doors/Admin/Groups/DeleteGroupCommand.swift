import ArgumentParser
import BrokerClient
import BrokerPrimitives

/// `groups delete`.
struct DeleteGroupCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete groups and what they have committed.",
        discussion: """
            A group must have no members. If one comes back later, it begins as if it were new.

            EXAMPLES
              broker groups delete billing
              broker groups delete billing reports --if-exists
            """)

    @Argument(help: "The groups' names.", completion: .custom(Candidates.groups))
    var names: [String]
    @Flag(help: "Accept groups that are not there.")
    var ifExists = false
    @OptionGroup var connection: ConnectionOptions

    func run(with admin: AdminClient) async throws {
        let results = await admin.deleteGroups(names)
        var report = ChangeReport("deleted", connection)
        for (name, result) in zip(names, results) {
            switch result {
            case .success: report.add(["group": name], isDone: true, "Deleted group '\(name)'.")
            case .failure(let error) where ifExists && error.server == .groupIdNotFound:
                report.add(["group": name], isDone: false, "Group '\(name)' is not there.")
            case .failure(let error):
                report.add(["group": name], failed: await admin.failure(error, ofGroup: name, connection))
            }
        }
        try report.finish()
    }
}
