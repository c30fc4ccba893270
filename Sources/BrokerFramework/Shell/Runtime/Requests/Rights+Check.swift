import BrokerController
import BrokerPluginAPI
import BrokerPrimitives

extension AuthorizableAction {
    static func transaction(_ operation: AclOperation, _ id: String) -> AuthorizableAction {
        AuthorizableAction(operation, on: .transactionalID, named: id)
    }
}

extension Rights {
    func check(_ action: AuthorizableAction) throws(KafkaError) {
        guard allows(action) else { throw KafkaError(action.refusal, "Not authorized.") }
    }

    func checkTopic(_ operation: AclOperation, _ name: String) throws(PartitionError) {
        guard allows(.topic(operation, name)) else { throw PartitionError(.topicAuthorizationFailed) }
    }

    /// The id, if the client may describe that group.
    func describable(group id: String) throws(KafkaError) -> String {
        try check(.group(.describe, id))
        return id
    }
}
