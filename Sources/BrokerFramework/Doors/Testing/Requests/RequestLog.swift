public import BrokerWire
internal import Synchronization

/// The requests that a test broker was sent, in the order in which it read them.
///
/// Keeps the latest 9,000 at least. What cannot be read as a request is not in it. Safe on any thread.
public final class RequestLog: Sendable {
    private static let capacity = 10_000

    private struct State {
        var entries: [LoggedRequest] = []
        /// The number of the first of them, of all that ever came.
        var first = 0
        var waiters: [Int: @Sendable (LoggedRequest) -> Void] = [:]
        var nextWaiter = 0

        func tellWaiters(of entry: LoggedRequest) { for tell in waiters.values { tell(entry) } }
    }

    private let state = Mutex(State())

    /// All of them, the oldest first.
    public var all: [LoggedRequest] { state.withLock { $0.entries } }

    /// The decoded requests of one API: `log.of(ProduceRequest.self)`.
    public func of<Request: WireRequest>(_ type: Request.Type) -> [Request] {
        all.compactMap { $0.request as? Request }
    }

    /// How many there are of one API.
    public func count(of api: APIKey) -> Int { all.count { $0.api == api } }

    /// Forgets what there is.
    public func clear() {
        state.withLock { state in
            state.first += state.entries.count
            state.entries = []
        }
    }

    /// Waits for the next request of an API: one that the broker has not read yet.
    ///
    /// - Throws: `CancellationError` if the task is cancelled first.
    public func next(
        _ api: APIKey, where isWanted: @escaping @Sendable (LoggedRequest) -> Bool = { _ in true }
    ) async throws -> LoggedRequest {
        try await wait(includingPast: false) { $0.api == api && $0.outcome == nil && isWanted($0) }
    }

    /// Waits for a request that is in the log, now or later, and for which `isWanted`: that it is answered, for
    /// example. It is asked again when a request ends.
    ///
    /// - Parameter isWanted: must not call the log.
    /// - Throws: `CancellationError` if the task is cancelled first.
    public func first(
        _ api: APIKey, where isWanted: @escaping @Sendable (LoggedRequest) -> Bool = { _ in true }
    ) async throws -> LoggedRequest {
        try await wait(includingPast: true) { $0.api == api && isWanted($0) }
    }

    private func wait(
        includingPast: Bool, _ isSatisfied: @escaping @Sendable (LoggedRequest) -> Bool
    ) async throws -> LoggedRequest {
        let (found, continuation) = AsyncStream.makeStream(of: LoggedRequest.self)
        let id = state.withLock { state in
            if includingPast, let past = state.entries.first(where: isSatisfied) { continuation.yield(past) }
            state.nextWaiter += 1
            state.waiters[state.nextWaiter] = { entry in if isSatisfied(entry) { continuation.yield(entry) } }
            return state.nextWaiter
        }
        defer { state.withLock { $0.waiters[id] = nil } }
        for await entry in found where !Task.isCancelled { return entry }
        throw CancellationError()
    }

    // MARK: For the broker

    /// Answers the number by which the request's end is told.
    func received(_ entry: LoggedRequest) -> Int {
        state.withLock { state in
            state.entries.append(entry)
            let number = state.first + state.entries.count - 1
            if state.entries.count > Self.capacity {
                // Rarely, and many at once.
                state.entries.removeFirst(Self.capacity / 10)
                state.first += Self.capacity / 10
            }
            state.tellWaiters(of: entry)
            return number
        }
    }

    func ended(_ number: Int, _ outcome: LoggedRequest.Outcome) {
        state.withLock { state in
            let index = number - state.first
            guard state.entries.indices.contains(index) else { return }
            state.entries[index].outcome = outcome
            state.tellWaiters(of: state.entries[index])
        }
    }
}
