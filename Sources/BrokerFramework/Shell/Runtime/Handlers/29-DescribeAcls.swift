import BrokerController
import BrokerMetadata
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Tells the cluster's ACLs, where the authorizer goes by them.
struct DescribeAclsHandler: GuardedHandler {
    private typealias Resource = DescribeAclsResponse.DescribeAclsResource

    private struct Pattern: Hashable, Comparable {
        var type: Int8
        var name: String
        var pattern: Int8

        static func < (left: Pattern, right: Pattern) -> Bool {
            (left.type, left.name, left.pattern) < (right.type, right.name, right.pattern)
        }
    }

    let metadata: MetadataCache
    /// Whether the authorizer goes by the cluster's ACLs.
    let keepsAcls: Bool

    func actions(for request: DescribeAclsRequest) -> [AuthorizableAction] { [.cluster(.describe)] }

    func serve(_ request: DescribeAclsRequest, _ call: Call<DescribeAclsRequest>) throws(KafkaError) {
        guard keepsAcls else { throw KafkaError.noAcls }
        let filter = try AclFilter(
            resource: request.resourceTypeFilter, pattern: request.patternTypeFilter,
            name: request.resourceNameFilter, principal: request.principalFilter, host: request.hostFilter,
            operation: request.operation, permission: request.permissionType)
        let resources = Self.resources(metadata.image.acls.all.filter(filter.matches))
        call.respond(DescribeAclsResponse(errorMessage: nil, resources: resources))
    }

    /// What applies to the same names stands together.
    private static func resources(_ entries: [AccessControlEntry]) -> [Resource] {
        let groups = Dictionary(grouping: entries) {
            Pattern(type: $0.resource.rawValue, name: $0.name, pattern: $0.pattern.rawValue)
        }
        return groups.sorted { $0.key < $1.key }.map { pattern, entries in
            let sorted = entries.sorted {
                ($0.principal, $0.host, $0.operation.code, $0.permission.rawValue)
                    < ($1.principal, $1.host, $1.operation.code, $1.permission.rawValue)
            }
            return Resource(
                resourceType: pattern.type, resourceName: pattern.name, patternType: pattern.pattern,
                acls: sorted.map {
                    .init(
                        principal: $0.principal, host: $0.host, operation: $0.operation.code,
                        permissionType: $0.permission.rawValue)
                })
        }
    }
}
