import BrokerCoordinators
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Tells the state and the members of groups.
struct DescribeGroupsHandler: APIHandler {
    private typealias Described = DescribeGroupsResponse.DescribedGroup

    let groups: GroupCoordinator

    static var waitsForShards: Bool { true }

    func actions(for request: DescribeGroupsRequest) -> [AuthorizableAction] {
        request.groups.flatMap { name in
            [.group(.describe, name)]
                + (request.includeAuthorizedOperations ? AuthorizedOperations.actions(onGroup: name) : [])
        }
    }

    func handle(_ request: DescribeGroupsRequest, _ call: Call<DescribeGroupsRequest>) {
        var response = DescribeGroupsResponse()
        let all = groups.look(for: request.groups.once { $0 }, key: call.rights.describable(group:)) { $0.describe($1) }
        response.groups = all.map { id, found in
            var described: Described
            do throws(KafkaError) { described = try found.get() ?? missing(id, call.version) } catch {
                return Described(errorCode: error.code, groupID: id)
            }
            if request.includeAuthorizedOperations, described.errorCode == .none {
                described.authorizedOperations = call.rights.bits(of: AuthorizedOperations.actions(onGroup: id))
            }
            return described
        }
        call.respond(response)
    }

    /// A group that is not there is a dead one to old clients, and an error to those that know it (KIP-1043).
    private func missing(_ id: String, _ version: Int16) -> Described {
        guard version >= 6 else { return Described(groupID: id, groupState: "Dead") }
        return Described(
            errorCode: .groupIdNotFound, errorMessage: "Group \(id) not found.", groupID: id, groupState: "Dead")
    }
}
