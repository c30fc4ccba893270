import BrokerCoordinators
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Takes the leader's assignment, and tells every member its share of it.
struct SyncGroupHandler: APIHandler {
    let groups: GroupCoordinator
    let metadata: MetadataCache

    func actions(for request: SyncGroupRequest) -> [AuthorizableAction] { [.group(.read, request.groupID)] }

    func isQuick(_ request: SyncGroupRequest) -> Bool { true }

    func handle(_ request: SyncGroupRequest, _ call: Call<SyncGroupRequest>) {
        do throws(KafkaError) {
            try call.rights.check(.group(.read, request.groupID))
            // Since version 5 a member must say what it believes was agreed on.
            guard call.version < 5 || request.protocolType != nil && request.protocolName != nil else {
                throw KafkaError(.inconsistentGroupProtocol)
            }
            try groups.submit(request.groupID) { reply in
                if case .sync(let response) = reply { call.respond(response) }
            } _: { shard, token, now in
                shard.sync(request, token, topics: SubscribableTopics(metadata.image), at: now)
            }
            call.releaseFrame()
        } catch { call.respond(.failure(error.code)) }
    }
}
