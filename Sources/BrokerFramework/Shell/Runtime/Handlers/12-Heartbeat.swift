import BrokerCoordinators
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Keeps a member's session alive, and tells it when it must join again.
struct HeartbeatHandler: APIHandler {
    let groups: GroupCoordinator

    func actions(for request: HeartbeatRequest) -> [AuthorizableAction] { [.group(.read, request.groupID)] }

    func isQuick(_ request: HeartbeatRequest) -> Bool { true }

    func handle(_ request: HeartbeatRequest, _ call: Call<HeartbeatRequest>) {
        var response = HeartbeatResponse()
        do throws(KafkaError) {
            try call.rights.check(.group(.read, request.groupID))
            response.errorCode = try groups.ask(request.groupID) { shard, now in shard.heartbeat(request, at: now) }
        } catch {
            // As in Kafka: sessions begin anew when the group is loaded, and aiokafka does not survive that error here.
            response.errorCode = error.code == .coordinatorLoadInProgress ? .none : error.code
        }
        call.respond(response)
    }
}
