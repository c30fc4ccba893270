import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Tells which partitions are getting or losing replicas.
struct ListPartitionReassignmentsHandler: APIHandler {
    let metadata: MetadataCache
    /// The way to the active controller; nil on the controllers' own listener.
    var controller: ControllerDriver?

    func actions(for request: ListPartitionReassignmentsRequest) -> [AuthorizableAction] {
        [.cluster(.describe)]
    }

    func handle(
        _ request: ListPartitionReassignmentsRequest, _ call: Call<ListPartitionReassignmentsRequest>
    ) {
        let own = Self.answer(request, call.rights, metadata.image)
        guard own.errorCode == .none, let controller, controller.standing != .active else { return call.respond(own) }
        // A move that this node has not heard of yet would pass for one that is over.
        controller.ask(ListPartitionReassignmentsRequest(topics: nil), for: call) { all in
            guard let all, all.errorCode == .none else { return call.respond(own) }
            call.respond(all.only(request.topics))
        }
    }

    static func answer(
        _ request: ListPartitionReassignmentsRequest, _ rights: Rights, _ image: MetadataImage
    ) -> ListPartitionReassignmentsResponse {
        guard rights.allows(.cluster(.describe)) else { return .init(KafkaError.noRight) }
        var response = ListPartitionReassignmentsResponse(errorMessage: nil)
        let topics = request.topics?.once(by: \.name).compactMap { image.topics[$0.name] } ?? Array(image.topics.all)
        response.topics = topics.compactMap { topic in
            let moving = topic.partitions.enumerated().filter(\.element.isBeingReassigned).map { number, partition in
                ListPartitionReassignmentsResponse.OngoingPartitionReassignment(
                    partitionIndex: PartitionIndex(number), replicas: partition.replicas,
                    addingReplicas: partition.addingReplicas, removingReplicas: partition.removingReplicas)
            }
            return moving.isEmpty ? nil : .init(name: topic.name, partitions: moving)
        }
        return response.only(request.topics)
    }
}

extension ListPartitionReassignmentsResponse {
    /// - Parameter wanted: nil for all.
    fileprivate func only(_ wanted: [ListPartitionReassignmentsRequest.ListPartitionReassignmentsTopics]?) -> Self {
        guard let wanted else { return self }
        let named = Dictionary(grouping: wanted, by: \.name)
        var response = self
        response.topics = topics.compactMap { topic in
            let numbers = Set(named[topic.name, default: []].flatMap(\.partitionIndexes))
            let partitions = topic.partitions.filter { numbers.contains($0.partitionIndex) }
            return partitions.isEmpty ? nil : .init(name: topic.name, partitions: partitions)
        }
        return response
    }
}
