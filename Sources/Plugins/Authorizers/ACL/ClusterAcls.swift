public import BrokerPluginAPI
internal import NIOConcurrencyHelpers

/// Goes by the cluster's ACLs, as Kafka's StandardAuthorizer does: who is denied something is denied it whatever else is said;
/// what nobody is allowed is denied.
///
/// A question costs the same with ten ACLs and with a hundred thousand: what it looks up are the principal's own rules.
public final class ClusterAcls: AclAuthorizer, Plugin {
    public static let name = "acl"
    public static let summary = "The cluster's ACLs say who may do what, as with Kafka's StandardAuthorizer."

    public struct Configuration: PluginConfiguration {
        /// With semicolons between them: a principal may have commas.
        public var superUsers = ""
        public var allowsWithoutAcl = false

        public init() {}

        public init(superUsers: String) { self.superUsers = superUsers }

        public static let schema = PluginSchema<Self> {
            ConfigKey(shared: "super.users", \.superUsers)
            ConfigKey(shared: "allow.everyone.if.no.acl.found", \.allowsWithoutAcl)
        }

        public var problem: String? {
            for user in ClusterAcls.superUsers(superUsers) {
                if let problem = PrincipalName.problem(with: user) {
                    return "'\(user)' in `super.users` \(problem). Write them as User:alice;User:bob."
                }
            }
            return nil
        }
    }

    public var ignoresAddresses: Bool { true }

    private let superUsers: Set<ExactText>
    private let allowsWithoutAcl: Bool
    /// Nil until the ACLs are known: only super users may do anything then.
    private let snapshot = NIOLockedValueBox<AclIndex?>(nil)

    public init(_ configuration: Configuration = Configuration()) {
        superUsers = Set(Self.superUsers(configuration.superUsers).map { ExactText($0) })
        allowsWithoutAcl = configuration.allowsWithoutAcl
    }

    private static func superUsers(_ text: String) -> [String] {
        text.split(separator: ";").compactMap { (user: Substring) -> String? in
            guard let last = user.lastIndex(where: { !$0.isWhitespace }) else { return nil }
            return String(user[...last].drop(while: \.isWhitespace))
        }
    }

    public func aclsChanged(adding added: [AccessControlEntry], removing removed: [AccessControlEntry]) {
        var index = snapshot.withLockedValue { $0 } ?? AclIndex(knowsResources: allowsWithoutAcl)
        for entry in removed { index.count(entry, -1) }
        for entry in added { index.count(entry, 1) }
        snapshot.withLockedValue { $0 = index }
    }

    public func authorize(
        _ actions: [AuthorizableAction], for context: RequestContext
    ) -> [AuthorizationResult] {
        if superUsers.contains(ExactText(context.principal)) { return actions.map { _ in .allowed } }
        guard let index = snapshot.withLockedValue({ $0 }) else { return actions.map { _ in .denied } }
        return actions.map { allows($0, context, index) ? .allowed : .denied }
    }

    private func allows(_ action: AuthorizableAction, _ context: RequestContext, _ index: AclIndex) -> Bool {
        switch index.verdict(on: action, of: context.principal, at: context.host) {
        case .deny: false
        case .allow: true
        case nil: allowsWithoutAcl && !index.hasRules(for: action)
        }
    }

    public func authorize(
        _ operation: AclOperation, onSome resource: ResourceType, for context: RequestContext
    ) -> AuthorizationResult {
        if superUsers.contains(ExactText(context.principal)) { return .allowed }
        guard let index = snapshot.withLockedValue({ $0 }) else { return .denied }
        // No resource has this name, so only what holds for all of them does for it.
        let any = AuthorizableAction(operation, on: resource, named: "\0")
        if allows(any, context, index) { return .allowed }
        return index.allowsSome(operation, resource, of: context.principal, at: context.host) ? .allowed : .denied
    }
}
