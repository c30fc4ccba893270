package import BrokerMetadata
import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire

extension Controller {
    /// The most ACLs that one request may create or delete, as in Kafka: what one atomic batch of records may hold.
    package static let maximumAclsPerRequest = 10_000
}

extension KafkaError {
    package static let noRight = KafkaError(.clusterAuthorizationFailed, "Not authorized.")

    /// What there is to say of ACLs where nobody heeds them.
    package static let noAcls = KafkaError(
        .securityDisabled,
        "No Authorizer is configured that goes by ACLs. Start the brokers with authorizer=acl, which is Kafka's "
            + "StandardAuthorizer.")

    fileprivate static let tooManyAcls = KafkaError(
        .policyViolation,
        "One request can change \(Controller.maximumAclsPerRequest) ACLs at most, and search for few. Ask for fewer at a time."
    )
}

extension AccessControlEntry {
    /// - Throws: what a client is told of an ACL that makes no sense.
    fileprivate init(_ creation: CreateAclsRequest.AclCreation) throws(KafkaError) {
        let entry = AccessControlEntry(
            resource: creation.resourceType, pattern: creation.resourcePatternType, name: creation.resourceName,
            principal: creation.principal, host: creation.host, operation: creation.operation,
            permission: creation.permissionType)
        guard let entry else {
            throw KafkaError(
                .invalidRequest,
                "Invalid ACL: its resource type, pattern type, operation or permission is none that can be set.")
        }
        if let problem = entry.problem { throw KafkaError(.invalidRequest, problem) }
        self = entry
    }

    private var problem: String? {
        if name.isEmpty { return "Resource name should not be empty." }
        if resource == .cluster, name != AuthorizableAction.cluster(.alter).name {
            return "The only valid name for the CLUSTER resource is kafka-cluster."
        }
        if host.isEmpty { return "The host should not be empty; * is any." }
        return PrincipalName.problem(with: principal).map { "The principal '\(principal.excerpt)' \($0)." }
    }
}

extension DeleteAclsResponse.DeleteAclsMatchingAcl {
    fileprivate init(_ entry: AccessControlEntry) {
        self.init(
            errorMessage: nil, resourceType: entry.resource.rawValue, resourceName: entry.name,
            patternType: entry.pattern.rawValue, principal: entry.principal, host: entry.host,
            operation: entry.operation.code, permissionType: entry.permission.rawValue)
    }
}

extension CreateAclsRequest: ClusterAlteration {
    package func subjects(in image: MetadataImage) -> [String] {
        creations.map { creation in
            guard let entry = try? AccessControlEntry(creation) else { return "an ACL that makes no sense" }
            let operation = entry.operation.map { "\($0)" } ?? "everything"
            return "\(entry.permission) \(entry.principal.excerpt) \(operation) on \(entry.pattern) \(entry.resource) "
                + "\(entry.name.excerpt) from \(entry.host.excerpt)"
        }
    }

    /// Decides which ACLs are new. What is there already is answered like what is created.
    package func alter(_ input: inout DecisionInput) throws(KafkaError) -> Decision<Response> {
        guard input.controller.settings.keepsAcls else { throw .noAcls }
        var decision = Decision(reply: CreateAclsResponse())
        var seen: Set<AccessControlEntry> = []
        for creation in creations {
            do throws(KafkaError) {
                let entry = try AccessControlEntry(creation)
                if !input.controller.image.acls.contains(entry), seen.insert(entry).inserted {
                    decision.records.append(.accessControlEntry(.init(entry, id: .random(using: &input.generator))))
                }
                decision.reply.results.append(.init(errorMessage: nil))
            } catch {
                decision.reply.results.append(.init(errorCode: error.code, errorMessage: error.message))
            }
        }
        guard decision.records.count <= Controller.maximumAclsPerRequest else { throw .tooManyAcls }
        return decision
    }

    package func response(to error: KafkaError, version: Int16) -> CreateAclsResponse {
        CreateAclsResponse(results: creations.map { _ in .init(errorCode: error.code, errorMessage: error.message) })
    }
}

extension DeleteAclsRequest: ClusterAlteration {
    package var excess: KafkaError? { filters.count > Controller.maximumAclsPerRequest ? KafkaError.tooManyAcls : nil }

    package func subjects(in image: MetadataImage) -> [String] {
        filters.map {
            "ACLs of \(($0.principalFilter ?? "everybody").excerpt) for \(($0.resourceNameFilter ?? "everything").excerpt)"
        }
    }

    /// Decides which ACLs go: those that each filter means.
    package func alter(_ input: inout DecisionInput) throws(KafkaError) -> Decision<Response> {
        guard input.controller.settings.keepsAcls else { throw .noAcls }
        var decision = Decision(reply: DeleteAclsResponse())
        var deleted: Set<AccessControlEntry> = []
        var (matchCount, lookCount) = (0, 0)
        let acls = input.controller.image.acls
        let all = Array(acls.all)
        lazy var byPrincipal = Dictionary(grouping: all, by: \.principal)
        lazy var byName = Dictionary(grouping: all, by: \.name)
        for asked in filters {
            var result = DeleteAclsResponse.DeleteAclsFilterResult(errorMessage: nil)
            do throws(KafkaError) {
                let filter = try AclFilter(
                    resource: asked.resourceTypeFilter, pattern: asked.patternTypeFilter,
                    name: asked.resourceNameFilter, principal: asked.principalFilter, host: asked.hostFilter,
                    operation: asked.operation, permission: asked.permissionType)
                var candidates = all
                // To group them is worth it only for several.
                if filters.count > 4 {
                    let named = filter.exactName.map { byName[$0] ?? [] } ?? all
                    let owned = asked.principalFilter.map { byPrincipal[$0] ?? [] } ?? all
                    candidates = named.count < owned.count ? named : owned
                }
                lookCount += candidates.count
                for entry in candidates where filter.matches(entry) {
                    result.matchingAcls.append(.init(entry))
                    guard deleted.insert(entry).inserted else { continue }
                    decision.records += acls.ids(of: entry).map {
                        .removeAccessControlEntry(RemoveAccessControlEntryRecord(id: $0))
                    }
                }
            } catch { (result.errorCode, result.errorMessage) = (error.code, error.message) }
            // Each filter's answer has all that it means, whether others mean the same or not.
            matchCount += result.matchingAcls.count
            // The quorum waits meanwhile.
            guard matchCount <= Controller.maximumAclsPerRequest, lookCount <= all.count + 1_000_000 else {
                throw .tooManyAcls
            }
            decision.reply.filterResults.append(result)
        }
        return decision
    }

    package func response(to error: KafkaError, version: Int16) -> DeleteAclsResponse {
        DeleteAclsResponse(
            filterResults: filters.map { _ in .init(errorCode: error.code, errorMessage: error.message) })
    }
}
