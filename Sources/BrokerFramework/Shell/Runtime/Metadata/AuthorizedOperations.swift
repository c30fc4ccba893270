import BrokerPluginAPI

/// The operations that a client may do, as the bits that Metadata and DescribeCluster answer.
enum AuthorizedOperations {
    private static let topic: [AclOperation] = [
        .read, .write, .create, .delete, .alter, .describe, .describeConfigs, .alterConfigs,
    ]
    private static let cluster: [AclOperation] = [
        .create, .alter, .describe, .clusterAction, .describeConfigs, .alterConfigs, .idempotentWrite,
    ]

    private static let group: [AclOperation] = [.read, .delete, .describe, .describeConfigs, .alterConfigs]

    static func actions(onGroup name: String) -> [AuthorizableAction] { group.map { .group($0, name) } }

    static func actions(onTopic name: String) -> [AuthorizableAction] { topic.map { .topic($0, name) } }

    static var actionsOnCluster: [AuthorizableAction] { cluster.map { .cluster($0) } }
}

extension Rights {
    /// Those of the actions that are allowed, as answers tell them.
    func bits(of actions: [AuthorizableAction]) -> Int32 {
        actions.reduce(0) { bits, action in
            allows(action) ? bits | 1 << Int32(action.operation.rawValue) : bits
        }
    }
}
