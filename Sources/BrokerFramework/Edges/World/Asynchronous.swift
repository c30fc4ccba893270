internal import Dispatch
internal import NIOCore
internal import Synchronization

/// Runs `work` beside its caller, which cannot wait: what asks plug-ins that may take their time begins here.
package func asynchronously(_ work: @escaping @Sendable () async -> Void) {
    Task { await work() }
}

/// Threads for tasks that must not keep others waiting, however many they are. They are there while there is work.
package final class TaskThreads: TaskExecutor {
    private let state: Mutex<(jobs: CircularBuffer<UnownedJob>, unusedCount: Int)>

    private let turns = TurnsByName()

    package init(count: Int) { state = Mutex(([], count)) }

    /// Runs `work` as a task on these threads. Owners take turns to begin theirs.
    package func run(for owner: String, _ work: @escaping @Sendable () async -> Void) {
        _ = turns.wait(for: owner, mostWaiting: .max) { [self] turn in
            Task(executorPreference: self) {
                turn.end()
                await work()
            }
        }
    }

    package func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        let getsThread = state.withLock { state in
            state.jobs.append(job)
            guard state.unusedCount > 0 else { return false }
            state.unusedCount -= 1
            return true
        }
        guard getsThread else { return }
        // Unlike the global queues, one of its own always gets a thread.
        DispatchQueue(label: "tasks").async { [self] in
            while let job = next() { job.runSynchronously(on: asUnownedTaskExecutor()) }
        }
    }

    private func next() -> UnownedJob? {
        state.withLock { state in
            if state.jobs.isEmpty { state.unusedCount += 1 }
            return state.jobs.popFirst()
        }
    }
}
