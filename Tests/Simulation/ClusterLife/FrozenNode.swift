import BrokerWorld

/// Holds a node's timers while it is frozen, as by SIGSTOP: what was due meanwhile comes at once when it goes on. Used on one event loop.
final class FrozenNode {
    private let held = OnLoop<[@Sendable () -> Void]?>(nil)

    func freeze() { held.value = held.value ?? [] }

    func goOn() {
        let due = held.value ?? []
        held.value = nil
        for work in due { work() }
    }

    /// Timers that stand still with the node.
    func holding(_ timers: Timers) -> Timers {
        Timers(now: timers.now) { [held] deadline, work in
            let isCancelled = OnLoop(false)
            let timer = timers.schedule(at: deadline) {
                if held.value == nil { return work() }
                held.value?.append { if !isCancelled.value { work() } }
            }
            return Timers.Timer {
                isCancelled.value = true
                timer.cancel()
            }
        } every: { [held] interval, work in
            let (isCancelled, isDue) = (OnLoop(false), OnLoop(false))
            let timer = timers.every(milliseconds: interval) {
                if held.value == nil { return work() }
                // However often it was due, it comes once.
                guard !isDue.value else { return }
                isDue.value = true
                held.value?.append {
                    isDue.value = false
                    if !isCancelled.value { work() }
                }
            }
            return Timers.Timer {
                isCancelled.value = true
                timer.cancel()
            }
        }
    }
}
