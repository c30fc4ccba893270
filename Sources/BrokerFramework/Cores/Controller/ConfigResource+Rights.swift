package import BrokerPluginAPI
package import BrokerPrimitives

extension ConfigResource {
    /// What must be allowed for `operation` on the configs of this resource.
    package func action(_ operation: AclOperation) -> AuthorizableAction {
        switch kind {
        case .topic: .topic(operation, name)
        case .group: .group(operation, name)
        case .broker, .brokerLogger, .clientMetrics, .unknown: .cluster(operation)
        }
    }

    /// The answer to who may not do that; nil for who may.
    package func refusal(of operation: AclOperation, by rights: Rights) -> KafkaError? {
        let action = action(operation)
        return rights.allows(action) ? nil : KafkaError(action.refusal, "Not authorized.")
    }
}

extension AuthorizableAction {
    /// The error for who may not do it.
    package var refusal: ErrorCode {
        switch resource {
        case .topic: .topicAuthorizationFailed
        case .group: .groupAuthorizationFailed
        case .cluster, .user: .clusterAuthorizationFailed
        case .transactionalID: .transactionalIdAuthorizationFailed
        case .delegationToken: .delegationTokenAuthorizationFailed
        }
    }
}
