import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Tells the cluster's id, its controller and its brokers.
struct DescribeClusterHandler: APIHandler {
    let cluster: ClusterInfo
    let metadata: MetadataCache
    let endpoints: Endpoints

    func actions(for request: DescribeClusterRequest) -> [AuthorizableAction] {
        request.includeClusterAuthorizedOperations ? AuthorizedOperations.actionsOnCluster : []
    }

    func handle(_ request: DescribeClusterRequest, _ call: Call<DescribeClusterRequest>) {
        if request.endpointType == DescribeControllersHandler.controllers {
            let text =
                "The request was sent to an endpoint of type BROKER, but we wanted an endpoint of type CONTROLLER"
            return call.respond(.init(KafkaError(.mismatchedEndpointType, text)))
        }
        guard request.endpointType == Self.brokers else {
            let text = "Unsupported endpoint type \(request.endpointType)"
            return call.respond(.init(KafkaError(.unsupportedEndpointType, text)))
        }
        var response = DescribeClusterResponse(clusterID: cluster.clusterID)
        let image = metadata.image
        let brokers = request.includeFencedBrokers ? image.brokers.values.sorted { $0.id < $1.id } : image.liveBrokers
        response.brokers = brokers.compactMap { broker in
            guard let address = endpoints.address(of: broker, for: call.peer) else { return nil }
            return DescribeClusterResponse.DescribeClusterBroker(
                brokerID: broker.id, host: address.host, port: Int32(address.port), rack: broker.rack,
                isFenced: broker.isFenced)
        }
        response.controllerID = cluster.controller(among: response.brokers.filter { !$0.isFenced }.map(\.brokerID))
        if request.includeClusterAuthorizedOperations {
            response.clusterAuthorizedOperations = call.rights.bits(of: AuthorizedOperations.actionsOnCluster)
        }
        call.respond(response)
    }

    private static let brokers: Int8 = 1
}

extension ClusterInfo {
    /// Whom clients are to take for the controller. Any broker forwards, and this one they are known to reach.
    func controller(among live: [NodeID]) -> NodeID { live.contains(nodeID) ? nodeID : live.first ?? -1 }
}
