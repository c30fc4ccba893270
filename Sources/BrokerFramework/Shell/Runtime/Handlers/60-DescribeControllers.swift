import BrokerConsensus
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// What DescribeCluster tells on the controllers' listener: the cluster's id, and the voters of its metadata quorum (KIP-919).
struct DescribeControllersHandler: APIHandler {
    let clusterID: String
    let controller: ControllerDriver

    func actions(for request: DescribeClusterRequest) -> [AuthorizableAction] {
        AuthorizedOperations.actionsOnCluster
    }

    func handle(_ request: DescribeClusterRequest, _ call: Call<DescribeClusterRequest>) {
        var response = DescribeClusterResponse()
        // The first version has no place for it.
        if call.version > 0 { response.endpointType = Self.controllers }
        // Administrators ask, as in Kafka, and nodes that want to join.
        guard call.rights.allows(.cluster(.clusterAction)) || call.rights.allows(.cluster(.alter)) else {
            (response.errorCode, response.errorMessage) = (.clusterAuthorizationFailed, "Not authorized.")
            return call.respond(response)
        }
        guard request.endpointType == Self.controllers else {
            response.errorCode = .mismatchedEndpointType
            response.errorMessage =
                "The request was sent to an endpoint of type CONTROLLER, but we wanted an endpoint of type BROKER"
            return call.respond(response)
        }
        if request.includeClusterAuthorizedOperations {
            response.clusterAuthorizedOperations = call.rights.bits(of: AuthorizedOperations.actionsOnCluster)
        }
        response.clusterID = clusterID
        controller.describeQuorum { [response] quorum in
            var response = response
            response.controllerID = quorum.description.leader.leaderID ?? -1
            response.brokers = quorum.voters.voters.compactMap { voter in
                voter.endpoints.preferring(call.peer.listener).first.map {
                    .init(brokerID: voter.key.id, host: $0.host, port: Int32(clamping: $0.port))
                }
            }
            call.respond(response)
        }
    }

    static let controllers: Int8 = 2
}
