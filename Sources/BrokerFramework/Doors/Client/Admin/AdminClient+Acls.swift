public import BrokerPluginAPI
internal import BrokerWire

extension AdminClient {
    /// Kafka's codes for any value.
    private static let any: Int8 = 1

    /// All ACLs, or those of one principal.
    ///
    /// - Parameter principal: `User:alice`; nil for all.
    public func acls(of principal: String? = nil) async throws(ClientError) -> [AccessControlEntry] {
        let request = DescribeAclsRequest(
            resourceTypeFilter: Self.any, resourceNameFilter: nil, patternTypeFilter: Self.any,
            principalFilter: principal, hostFilter: nil, operation: Self.any, permissionType: Self.any)
        return try await cluster.retrying { () async throws(ClientError) in
            let response = try await cluster.anyConnection().send(request)
            try response.errorCode.check("describe ACLs", response.errorMessage)
            return response.resources.flatMap { resource in
                resource.acls.compactMap {
                    AccessControlEntry(
                        resource: resource.resourceType, pattern: resource.patternType, name: resource.resourceName,
                        principal: $0.principal, host: $0.host, operation: $0.operation, permission: $0.permissionType)
                }
            }
        }
    }

    /// Creates ACLs; one that is there already stays as it is.
    public func createAcls(_ entries: [AccessControlEntry]) async throws(ClientError) {
        let request = CreateAclsRequest(
            creations: entries.map {
                .init(
                    resourceType: $0.resource.rawValue, resourceName: $0.name, resourcePatternType: $0.pattern.rawValue,
                    principal: $0.principal, host: $0.host, operation: $0.operation.code,
                    permissionType: $0.permission.rawValue)
            })
        try await askController(request) { response throws(ClientError) in
            for result in response.results { try result.errorCode.check("create ACLs", result.errorMessage) }
        }
    }

    /// Deletes ACLs. Answers those that were there.
    public func deleteAcls(_ entries: [AccessControlEntry]) async throws(ClientError) -> [AccessControlEntry] {
        let request = DeleteAclsRequest(
            filters: entries.map {
                .init(
                    resourceTypeFilter: $0.resource.rawValue, resourceNameFilter: $0.name,
                    patternTypeFilter: $0.pattern.rawValue, principalFilter: $0.principal, hostFilter: $0.host,
                    operation: $0.operation.code, permissionType: $0.permission.rawValue)
            })
        let response = try await sendToController(request)
        var deleted: [AccessControlEntry] = []
        for result in response.filterResults {
            try result.errorCode.check("delete ACLs", result.errorMessage)
            deleted += result.matchingAcls.compactMap {
                AccessControlEntry(
                    resource: $0.resourceType, pattern: $0.patternType, name: $0.resourceName, principal: $0.principal,
                    host: $0.host, operation: $0.operation, permission: $0.permissionType)
            }
        }
        return deleted
    }
}
