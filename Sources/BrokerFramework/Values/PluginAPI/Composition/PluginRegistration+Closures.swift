public import BrokerModel

extension PluginRegistration {
    /// A plug-in that is one function, and is known by where that was written.
    init(_ kind: PluginKind, _ name: String, _ summary: String, _ file: StaticString, _ line: UInt, _ it: any Sendable)
    {
        self.init(kind, name: name, summary: summary, typeName: "\(file):\(line)") { _ in it }
    }

    /// A partitioner that is one function; see ``Partitioner/partition(for:)`` for what it promises.
    public static func partitioner(
        _ name: String, summary: String = "A function.", file: StaticString = #fileID, line: UInt = #line,
        _ choose: @escaping @Sendable (PartitionerContext) -> PartitionIndex
    ) -> PluginRegistration {
        PluginRegistration(.partitioner, name, summary, file, line, ClosurePartitioner(choose: choose))
    }

    /// A cleanup policy that is one function; see ``CleanupPolicy/plan(for:)`` for what it promises.
    public static func cleanupPolicy(
        _ name: String, summary: String = "A function.", file: StaticString = #fileID, line: UInt = #line,
        _ plan: @escaping @Sendable (CleanupLog) -> CleanupPlan
    ) -> PluginRegistration {
        PluginRegistration(.cleanupPolicy, name, summary, file, line, ClosureCleanupPolicy(plan: plan))
    }

    /// A record interceptor that is one function; see ``RecordInterceptor/intercept(_:in:)`` for what it promises.
    public static func recordInterceptor(
        _ name: String, summary: String = "A function.", file: StaticString = #fileID, line: UInt = #line,
        _ intercept: @escaping @Sendable (Record, RecordInterceptorContext) throws(PluginError) -> Record?
    ) -> PluginRegistration {
        PluginRegistration(.recordInterceptor, name, summary, file, line, ClosureRecordInterceptor(function: intercept))
    }

    /// An authorizer that judges one action at a time; see ``Authorizer`` for what it promises.
    public static func authorizer(
        _ name: String, summary: String = "A function.", file: StaticString = #fileID, line: UInt = #line,
        _ allows: @escaping @Sendable (AuthorizableAction, RequestContext) -> Bool
    ) -> PluginRegistration {
        PluginRegistration(.authorizer, name, summary, file, line, ClosureAuthorizer(allows: allows))
    }

    /// A topic policy that is one function: it answers with a sentence that says why a change is refused, or nil to let it
    /// pass. See ``TopicPolicy`` for what it promises.
    ///
    /// ```swift
    /// Use(.topicPolicy("no-dots") { change in change.topic.contains(".") ? "A topic's name must have no dot." : nil })
    /// ```
    public static func topicPolicy(
        _ name: String, summary: String = "A function.", file: StaticString = #fileID, line: UInt = #line,
        _ refusal: @escaping @Sendable (TopicChange) -> String?
    ) -> PluginRegistration {
        PluginRegistration(.topicPolicy, name, summary, file, line, ClosureTopicPolicy(refusal: refusal))
    }

    /// A principal builder that is one function: it answers with the principal, or nil to close the connection. See
    /// ``PrincipalBuilder`` for what it promises.
    public static func principalBuilder(
        _ name: String, summary: String = "A function.", file: StaticString = #fileID, line: UInt = #line,
        _ principal: @escaping @Sendable (AuthenticationContext) -> String?
    ) -> PluginRegistration {
        PluginRegistration(.principalBuilder, name, summary, file, line, ClosurePrincipalBuilder(principal: principal))
    }

    /// A replica placer that is one function: it answers with each new partition's replicas, or nil to have them striped.
    /// See ``ReplicaPlacer`` for what it promises.
    public static func replicaPlacer(
        _ name: String, summary: String = "A function.", file: StaticString = #fileID, line: UInt = #line,
        _ place: @escaping @Sendable (PlacementRequest) -> [[NodeID]]?
    ) -> PluginRegistration {
        PluginRegistration(.replicaPlacer, name, summary, file, line, ClosureReplicaPlacer(function: place))
    }

    /// A replica selector that is one function: it answers with the replica that a consumer is to read from, or nil for the
    /// leader. See ``ReplicaSelector`` for what it promises.
    public static func replicaSelector(
        _ name: String, summary: String = "A function.", file: StaticString = #fileID, line: UInt = #line,
        _ select: @escaping @Sendable (SelectionRequest) -> NodeID?
    ) -> PluginRegistration {
        PluginRegistration(.replicaSelector, name, summary, file, line, ClosureReplicaSelector(function: select))
    }

    /// A group assignor that is one function: it answers with each member's partitions, or nil to have them shared out evenly. See
    /// ``GroupAssignor`` for what it promises.
    public static func groupAssignor(
        _ name: String, summary: String = "A function.", file: StaticString = #fileID, line: UInt = #line,
        _ assign: @escaping @Sendable (GroupAssignmentRequest) -> [String: Set<AssignablePartition>]?
    ) -> PluginRegistration {
        PluginRegistration(.groupAssignor, name, summary, file, line, ClosureGroupAssignor(function: assign))
    }

    /// A quota policy that is one function of the kind of quota, the client, and the quotas that are set. See
    /// ``QuotaPolicy`` for what it promises.
    public static func quotaPolicy(
        _ name: String, summary: String = "A function.", file: StaticString = #fileID, line: UInt = #line,
        _ quota: @escaping @Sendable (ClientQuotaKind, RequestContext, any SetQuotas) -> ClientQuota?
    ) -> PluginRegistration {
        PluginRegistration(.quotaPolicy, name, summary, file, line, ClosureQuotaPolicy(function: quota))
    }
}

private struct ClosurePartitioner: Partitioner {
    let choose: @Sendable (PartitionerContext) -> PartitionIndex
    func partition(for record: PartitionerContext) -> PartitionIndex { choose(record) }
}

private struct ClosureCleanupPolicy: CleanupPolicy {
    let plan: @Sendable (CleanupLog) -> CleanupPlan
    func plan(for log: CleanupLog) -> CleanupPlan { plan(log) }
}

private struct ClosureRecordInterceptor: RecordInterceptor {
    let function: @Sendable (Record, RecordInterceptorContext) throws(PluginError) -> Record?
    func intercept(_ record: Record, in context: RecordInterceptorContext) throws(PluginError) -> Record? {
        try function(record, context)
    }
}

private struct ClosureAuthorizer: Authorizer {
    let allows: @Sendable (AuthorizableAction, RequestContext) -> Bool
    func authorize(_ actions: [AuthorizableAction], for context: RequestContext) -> [AuthorizationResult] {
        actions.map { allows($0, context) ? .allowed : .denied }
    }
}

private struct ClosureTopicPolicy: TopicPolicy {
    let refusal: @Sendable (TopicChange) -> String?
    func check(_ change: TopicChange, for asker: RequestContext) throws(PluginError) {
        if let sentence = refusal(change) { throw .reject(sentence) }
    }
}

private struct ClosurePrincipalBuilder: PrincipalBuilder {
    let principal: @Sendable (AuthenticationContext) -> String?
    func principal(for connection: AuthenticationContext) throws(PluginError) -> String {
        guard let principal = principal(connection) else { throw .reject("It is not welcome.") }
        return principal
    }
}

private struct ClosureReplicaPlacer: ReplicaPlacer {
    let function: @Sendable (PlacementRequest) -> [[NodeID]]?
    func place(_ request: PlacementRequest) throws(PluginError) -> [[NodeID]] {
        if let replicas = function(request) { replicas } else { try request.striped() }
    }
}

private struct ClosureReplicaSelector: ReplicaSelector {
    let function: @Sendable (SelectionRequest) -> NodeID?
    func replica(for request: SelectionRequest) -> NodeID? { function(request) }
}

private struct ClosureGroupAssignor: GroupAssignor {
    let function: @Sendable (GroupAssignmentRequest) -> [String: Set<AssignablePartition>]?
    func assign(_ request: GroupAssignmentRequest) -> [String: Set<AssignablePartition>] {
        function(request) ?? request.uniform()
    }
}

private struct ClosureQuotaPolicy: QuotaPolicy {
    let function: @Sendable (ClientQuotaKind, RequestContext, any SetQuotas) -> ClientQuota?
    func quota(_ kind: ClientQuotaKind, for client: RequestContext, among set: any SetQuotas) -> ClientQuota? {
        function(kind, client, set)
    }
}
