package import BrokerPrimitives
internal import Synchronization

/// What one request may change in the metadata (KIP-599).
///
/// A client that knows the error is refused what is over its quota; an older one is served and made to wait.
package final class MutationQuota: Sendable {
    private let isStrict: Bool
    private let take: @Sendable (Int) -> Int64
    private let wait = Atomic<Int64>(0)
    /// A request may be decided more than once.
    private let paid = Mutex<Set<String>>([])

    /// - Parameter take: counts changes; answers for how many milliseconds the client must wait, in which case a strict
    ///   quota has not counted them.
    init(isStrict: Bool, take: @escaping @Sendable (Int) -> Int64) {
        self.isStrict = isStrict
        self.take = take
    }

    /// For how many milliseconds the client must wait.
    package var throttleMilliseconds: Int64 { wait.load(ordering: .relaxed) }

    /// Counts so many changes of a topic, unless that was done before; answers the error for the topic.
    package func charge(_ topic: String, _ partitionCount: Int) -> KafkaError? {
        guard paid.withLock({ $0.insert(topic).inserted }) else { return nil }
        let milliseconds = take(partitionCount)
        wait.store(max(milliseconds, throttleMilliseconds), ordering: .relaxed)
        guard isStrict, milliseconds > 0 else { return nil }
        paid.withLock { _ = $0.remove(topic) }
        return KafkaError(
            .throttlingQuotaExceeded, "The throttling quota has been exceeded; try again in \(milliseconds) ms.")
    }
}
