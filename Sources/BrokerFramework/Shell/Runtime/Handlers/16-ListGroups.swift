import BrokerCoordinators
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Lists the groups this broker coordinates.
struct ListGroupsHandler: APIHandler {
    let groups: GroupCoordinator

    static var waitsForShards: Bool { true }

    func actions(for request: ListGroupsRequest) -> [AuthorizableAction] { [.cluster(.describe)] }

    func handle(_ request: ListGroupsRequest, _ call: Call<ListGroupsRequest>) {
        var response = ListGroupsResponse()
        do throws(KafkaError) {
            response.groups = try list(request)
            if !call.rights.allows(.cluster(.describe)) {
                let rights = call.rights { response.groups.map { .group(.describe, $0.groupID) } }
                response.groups.removeAll { !rights.allows(.group(.describe, $0.groupID)) }
            }
            // Not while a shard waits, nor what is not told: long names that are alike take seconds.
            response.groups.sort { $0.groupID.precedesByBytes($1.groupID) }
        } catch { response.errorCode = error.code }
        call.respond(response)
    }

    private func list(_ request: ListGroupsRequest) throws(KafkaError) -> [ListGroupsResponse.ListedGroup] {
        let types = Set(request.typesFilter.lazy.map { $0.lowercased() })
        let states = Set(request.statesFilter.lazy.map { $0.lowercased() })
        return try groups.askAll { shard, _ in shard.list(states: states) }.flatMap { $0 }
            .filter { types.isEmpty || types.contains($0.groupType) }
    }
}
