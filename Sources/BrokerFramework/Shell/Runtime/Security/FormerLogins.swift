import BrokerMetadata
import BrokerWire
import Synchronization

/// Stands before the controllers' listener of a node that starts. Until it has joined, logins there go by the passwords that it knew;
/// one may have been revoked while it was away, and must not read what came since. Safe on any thread.
final class FormerLogins: RequestInterceptor {
    private let users: Mutex<ScramImage?>
    /// While this is set nothing is served. Whoever takes it back has closed all connections.
    let areOutdated = Atomic(false)

    init(by users: ScramImage) { self.users = Mutex(users) }

    /// Before anybody else hears of the metadata.
    func metadataChanged(_ image: MetadataImage) {
        guard let former = users.withLock({ $0.take() }) else { return }
        areOutdated.store(former != image.scram, ordering: .sequentiallyConsistent)
    }

    func intercept<Request: WireRequest>(
        _ request: Request, _ call: Call<Request>, proceed: @escaping @Sendable (Request, Call<Request>) -> Void
    ) {
        if areOutdated.load(ordering: .sequentiallyConsistent) { call.close() } else { proceed(request, call) }
    }
}
