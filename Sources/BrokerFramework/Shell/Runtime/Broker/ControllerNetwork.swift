import BrokerMetadata
import BrokerNetwork
import BrokerPrimitives
import BrokerWire
import BrokerWorld
import NIOCore

/// The listeners of this node's controller, for the other controllers, the brokers and administrators.
struct ControllerNetwork: Sendable {
    let server: NetworkServer

    init(_ basis: BrokerBasis, _ data: BrokerData, _ quorum: BrokerQuorum) {
        let (controller, metadata, authorizer) = (quorum.controller, data.metadata, basis.authorizer)
        var table = HandlerTable(now: basis.world.monotonicNanoseconds, limit: basis.hooks.versions)
        table.add(QuorumRequestHandler<VoteRequest>(controller: controller))
        table.add(QuorumRequestHandler<BeginQuorumEpochRequest>(controller: controller))
        table.add(QuorumRequestHandler<EndQuorumEpochRequest>(controller: controller))
        table.add(QuorumRequestHandler<FetchRequest>(controller: controller))
        table.add(QuorumRequestHandler<FetchSnapshotRequest>(controller: controller))
        let describeQuorum = DescribeQuorumHandler(controller: controller, isForClients: false)
        table.add(describeQuorum)
        table.add(BrokerRequestHandler<BrokerRegistrationRequest>(controller: controller))
        table.add(BrokerRequestHandler<BrokerHeartbeatRequest>(controller: controller))
        table.add(BrokerRequestHandler<AlterPartitionRequest>(controller: controller))
        table.add(BrokerRequestHandler<AllocateProducerIdsRequest>(controller: controller))
        table.add(BrokerRequestHandler<UpdateRaftVoterRequest>(controller: controller))
        table.add(BrokerRequestHandler<AssignReplicasToDirsRequest>(controller: controller))
        table.add(BrokerRequestHandler<ControllerRegistrationRequest>(controller: controller))
        table.addChanges(controller, metadata, forClientsOf: nil)
        var envelopes = EnvelopeHandler(
            controller: controller, metadata: metadata, authorizer: authorizer, quotas: data.quotas)
        for change in HandlerList.changes { envelopes.add(change) }
        envelopes.add(ListPartitionReassignmentsRequest.self) { [metadata] request, _, rights, then in
            then(ListPartitionReassignmentsHandler.answer(request, rights, metadata.image))
        }
        envelopes.add(DescribeQuorumRequest.self) { describeQuorum.answer($0, $1, $2, $3) }
        table.add(envelopes)
        table.add(DescribeConfigsHandler(metadata: metadata, config: basis.config))
        table.add(DescribeAclsHandler(metadata: metadata, keepsAcls: basis.keepsAcls))
        table.add(ListPartitionReassignmentsHandler(metadata: metadata))
        table.add(DescribeControllersHandler(clusterID: basis.cluster.clusterID, controller: controller))
        table.addVersions(metadata, controller)
        server = basis.server(
            table, authorizer, data.quotas,
            on: basis.config.isBroker ? basis.threads.controlPlane : basis.threads.network,
            aside: basis.threads.controlSide, interceptor: quorum.formerLogins, isOfControllers: true)
    }

    /// All at once, and none is read on: to close an encrypted connection takes as long as its client likes, up to seconds.
    func disconnectAll() async { await server.drain(grace: .zero) }

    func stop() async {
        await server.stopAccepting()
        await server.drain(grace: .milliseconds(500))
    }
}

/// How the listener of a name protects its connections.
typealias Protection = (_ listener: String) throws(BrokerStartError) -> ListenerSecurity

extension NetworkServer {
    /// Listens on all of `listeners`; answers them with the ports that they got.
    func listen(on listeners: [Endpoint], _ protection: Protection) async throws -> [Endpoint] {
        var bound = listeners
        for (index, listener) in listeners.enumerated() {
            let security = try protection(listener.name)
            do {
                bound[index].port = try await listen(
                    name: listener.name, host: listener.host, port: listener.port, security: security)
            } catch {
                throw BrokerStartError(
                    "Cannot listen on \(listener): \(SystemError.words(for: error)). "
                        + "Choose another port with --port, or 0 for a free one.")
            }
        }
        return bound
    }
}
