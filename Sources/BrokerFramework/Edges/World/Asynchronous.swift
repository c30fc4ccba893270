internal import Dispatch
internal import NIOCore
internal import Synchronization

/// Runs `work` beside its caller, which cannot wait: what asks plug-ins that may take their time begins here.
package func asynchronously(_ work: @escaping @Sendable () async -> Void) {
    Task { await work() }
}

/// The other way round: waits for what `ask` tells its callback, which it must call once. Cancellation does not end that.
package nonisolated(nonsending) func told<Value: Sendable>(_ ask: (@escaping @Sendable (Value) -> Void) -> Void) async
    -> Value
{
    await withCheckedContinuation { continuation in ask { continuation.resume(returning: $0) } }
}

/// Threads for tasks that must not keep others waiting, however many they are. They are there while there is work.
package final class TaskThreads: TaskExecutor {
    private typealias Line = CircularBuffer<@Sendable () -> Void>

    private struct State {
        var begun = Line()
        var new = Line()
        var unusedCount: Int
    }

    private let state: Mutex<State>
    private let turns = TurnsByName()

    package init(count: Int) { state = Mutex(State(unusedCount: count)) }

    /// Runs `work` as a task on these threads. Owners take turns to begin theirs, while none that has begun can go on: or each of its
    /// steps would wait for all that they have.
    package func run(for owner: String, _ work: @escaping @Sendable () async -> Void) {
        turns.hand({ Task(executorPreference: self) { await work() } }, of: owner) { self.add($0, to: \.new) }
    }

    package func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        add({ job.runSynchronously(on: self.asUnownedTaskExecutor()) }, to: \.begun)
    }

    private func add(_ step: @escaping @Sendable () -> Void, to line: WritableKeyPath<State, Line>) {
        let getsThread = state.withLock { state in
            state[keyPath: line].append(step)
            guard state.unusedCount > 0 else { return false }
            state.unusedCount -= 1
            return true
        }
        guard getsThread else { return }
        // Unlike the global queues, one of its own always gets a thread.
        DispatchQueue(label: "tasks").async { [self] in while let step = next() { step() } }
    }

    private func next() -> Line.Element? {
        state.withLock { state in
            let step = state.begun.popFirst() ?? state.new.popFirst()
            if step == nil { state.unusedCount += 1 }
            return step
        }
    }
}
