package import BrokerMetadata
package import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire

/// A request that changes configs, resource by resource: IncrementalAlterConfigs key by key, AlterConfigs by replacing all
/// of a resource's. Kafka deprecates the latter, as two who do so at a time undo each other's changes.
package protocol ConfigAlteration: ControllerRequest {
    /// Whether a resource's configs go back to their defaults where the request does not name them.
    static var replacesAll: Bool { get }
    /// What is wanted, in the request's order.
    var alterations: [ResourceAlteration] { get }
    /// The answer: an error for each of `alterations`, nil for one that was done.
    func response(_ errors: [KafkaError?]) -> Response
}

extension ConfigAlteration {
    package static var strictQuotaVersion: Int16? { 0 }

    package var excess: KafkaError? {
        let most = Controller.maximumPartitionsPerRequest
        guard alterations.map(\.resource.name).reduce(0, { $0 + ($1.isASCII ? 1 : $1.utf8.count) }) <= most else {
            return KafkaError(.policyViolation, "Configure at most \(most) resources at once; fewer if not in ASCII.")
        }
        let changes = alterations.filter { $0.resource.kind == .topic }.flatMap(\.changes)
        let delete = ResourceAlteration.Operation.delete.rawValue
        return Controller.excess(ofTopicConfigs: changes.filter { $0.operation != delete }.map(\.value))
    }

    package func actions(in image: MetadataImage) -> [AuthorizableAction] {
        alterations.map { $0.resource.action(.alterConfigs) }
    }

    package func touchedByteCount(in image: MetadataImage) -> Int {
        alterations.reduce(0) { image.config(of: $1.resource).values.reduce($0) { $0 + $1.utf8.count } }
    }

    package func decide(_ input: inout DecisionInput) -> Decision<Response> {
        input.controller.alterConfigs(self, for: input.context, judge: input.judge)
    }

    package func response(to error: KafkaError, version: Int16) -> Response {
        response(alterations.map { _ in error })
    }
}

/// The changes of one resource's configs.
package struct ResourceAlteration: Sendable {
    var resource: ConfigResource
    package var changes: [Change]

    package struct Change: Sendable {
        package var name: String
        /// As on the wire.
        package var operation: Int8
        package var value: String?
    }

    enum Operation: Int8 {
        case set = 0
        case delete = 1
        case append = 2
        case subtract = 3
    }
}

extension IncrementalAlterConfigsRequest: ConfigAlteration {
    package static var replacesAll: Bool { false }

    package var alterations: [ResourceAlteration] {
        resources.map { resource in
            ResourceAlteration(
                resource: ConfigResource(wire: resource.resourceType, resource.resourceName),
                changes: resource.configs.map {
                    .init(name: $0.name, operation: $0.configOperation, value: $0.value)
                })
        }
    }

    package func response(_ errors: [KafkaError?]) -> IncrementalAlterConfigsResponse {
        IncrementalAlterConfigsResponse(
            responses: zip(resources, errors).map { resource, error in
                .init(
                    errorCode: error?.code ?? .none, errorMessage: error?.message, resourceType: resource.resourceType,
                    resourceName: resource.resourceName)
            })
    }
}

extension AlterConfigsRequest: ConfigAlteration {
    package static var replacesAll: Bool { true }

    package var alterations: [ResourceAlteration] {
        let set = ResourceAlteration.Operation.set.rawValue
        return resources.map { resource in
            ResourceAlteration(
                resource: ConfigResource(wire: resource.resourceType, resource.resourceName),
                changes: resource.configs.map { .init(name: $0.name, operation: set, value: $0.value) })
        }
    }

    package func response(_ errors: [KafkaError?]) -> AlterConfigsResponse {
        AlterConfigsResponse(
            responses: zip(resources, errors).map { resource, error in
                .init(
                    errorCode: error?.code ?? .none, errorMessage: error?.message, resourceType: resource.resourceType,
                    resourceName: resource.resourceName)
            })
    }
}
