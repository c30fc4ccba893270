import UnixSignals

/// Runs `body`, and cancels it when one of the signals comes. From then on they do not end the process.
///
/// - Parameter overdue: called if `body` has not ended 20 s after that. Supervisors wait for half a minute, and then kill.
/// - Returns: nil if `body` has thrown after it was cancelled.
func untilSignal<Answer: Sendable>(
    _ signals: [UnixSignal], _ body: @escaping @Sendable () async throws -> Answer,
    overdue: @escaping @Sendable () -> Void
) async throws -> Answer? {
    let received = await UnixSignalsSequence(trapping: signals)
    let running = Task(operation: body)
    let watch = Task {
        _ = await received.first { _ in true }
        running.cancel()
        try await Task.sleep(for: .seconds(20))
        overdue()
    }
    defer { watch.cancel() }
    do { return try await running.value } catch  where running.isCancelled { return nil }
}
