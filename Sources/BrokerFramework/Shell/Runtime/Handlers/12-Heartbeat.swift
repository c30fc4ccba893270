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
        do throws(KafkaError) {
            try call.rights.check(.group(.read, request.groupID))
            let code = try groups.askUnlessBusy(request.groupID, request) { shard, request, now -> ErrorCode? in
                // In a group of the newer protocol it goes through the members, and through their partitions.
                shard.consumerGroups[request.groupID] == nil ? shard.heartbeat(request, at: now) : nil
            }
            if let code { return respond(code, call) }
        } catch { return respond(error.code, call) }
        handleInTurn(request, call)
    }

    @inline(never)
    private func handleInTurn(_ request: HeartbeatRequest, _ call: Call<HeartbeatRequest>) {
        groups.pace(call, at: request.groupID)
        groups.inTurn(of: request.groupID, answering: call) {
            do throws(KafkaError) {
                respond(try groups.ask(request.groupID) { shard, now in shard.heartbeat(request, at: now) }, call)
            } catch { respond(error.code, call) }
        }
    }

    private func respond(_ code: ErrorCode, _ call: Call<HeartbeatRequest>) {
        // As in Kafka: sessions begin anew when the group is loaded, and aiokafka does not survive that error here.
        call.respond(HeartbeatResponse(errorCode: code == .coordinatorLoadInProgress ? .none : code))
    }
}
