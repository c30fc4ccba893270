import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import BrokerWorld
import Logging
import Synchronization

/// Writes down who was denied something, and who was granted a change of the cluster, where an authorizer rules.
///
/// What is changed is named, never the values: they may be secrets.
struct AuditLog: Sendable {
    private let logger: Logger
    private let denials: RateLimit

    /// Errors that say that somebody has not the right.
    private static let refusals: Set<ErrorCode> = [
        .topicAuthorizationFailed, .groupAuthorizationFailed, .clusterAuthorizationFailed,
        .transactionalIdAuthorizationFailed, .delegationTokenAuthorizationFailed,
    ]

    private static let longestList = 20

    /// The first things that one request was denied.
    final class Denied: Sendable {
        fileprivate let actions = Mutex<[AuthorizableAction]>([])

        /// The same rights, whose denials are noted here.
        func noting(_ rights: Rights) -> Rights {
            .asked { [self] action in
                if rights.allows(action) { return true }
                actions.withLock { if $0.count < 5, !$0.contains(action) { $0.append(action) } }
                return false
            }
        }
    }

    init(world: World, logger: Logger) {
        self.logger = logger
        denials = RateLimit(10, world)
    }

    /// Notes a request whose answer had these errors, if one of them says that the client has not the right.
    func answered(
        _ api: APIKey, _ errors: some Sequence<ErrorCode>, _ denied: Denied?,
        _ client: @autoclosure () -> RequestContext
    ) {
        guard let error = errors.first(where: Self.refusals.contains) else { return }
        var what: String {
            let actions = denied?.actions.withLock { $0 } ?? []
            return actions.map { "\($0.operation) on \($0.resource) \($0.name.excerpt)" }.joined(separator: ", ")
        }
        denials.log(
            .notice, "denied", Self.metadata(api, client()).merging(["error": "\(error)", "what": "\(what)"]) { $1 },
            to: logger)
    }

    /// Notes a change that was decided: with `errors`, all or some of it has failed.
    func changed(_ api: APIKey, _ subjects: [String], errors: [ErrorCode], _ client: RequestContext) {
        var metadata = Self.metadata(api, client)
        if !errors.isEmpty { metadata["errors"] = "\(Set(errors.map(\.description)).sorted().joined(separator: ", "))" }
        let all = Set(subjects).sorted(byName: \.self)
        for list in all.chunks(ofCount: Self.longestList) {
            metadata["what"] = "\(list.joined(separator: ", "))"
            // Without a limit: whoever could use it up could hide a change.
            logger.notice(errors.isEmpty ? "granted" : "decided, with errors", metadata: metadata)
        }
    }

    private static func metadata(_ api: APIKey, _ client: RequestContext) -> Logger.Metadata {
        [
            "audit": "\(api.name)", "principal": "\(client.principal)", "client": "\(client.host)",
            "listener": "\(client.listener)",
        ]
    }
}
