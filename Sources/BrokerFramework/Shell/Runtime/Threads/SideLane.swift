internal import BrokerWorld
internal import Synchronization

/// The way to one partition on threads where work may take its time: what is appended goes one after the other, and owners take turns.
///
/// Safe on any thread.
package final class SideLane: Sendable {
    private struct State {
        var isWanted = false
        var waiting = FairQueue()
        /// The first stays there until it is done.
        var isRunning: Bool { waiting.count > 0 }
        /// How much other work is under way.
        var otherCount = 0
    }

    private let threads: any WorkThreads
    private let otherwise: SideLane?
    private let state = UnfairMutex(State())
    /// The state's, where reading it costs nothing.
    private let inUse = Atomic(false)
    /// Whether appends, or other work, were given up on, and none has ended since.
    private let stuckAppends = Atomic(false)
    private let stuckOthers = Atomic(false)

    /// - Parameter otherwise: the lane that it leads into while it is not wanted.
    init(_ threads: any WorkThreads, otherwise: SideLane? = nil) {
        (self.threads, self.otherwise) = (threads, otherwise)
    }

    private func handOn(for owner: String?, _ work: @escaping @Sendable () -> Void) {
        if let otherwise, !state.withLock({ $0.isWanted }) { return otherwise.inTurn(for: owner, work) }
        if let owner { threads.run(for: owner, work) } else { threads.run(work) }
    }

    /// Whether appends must come here, or they would overtake others.
    var isInUse: Bool { inUse.load(ordering: .relaxed) }

    /// Whether anything has its turn, or waits for it.
    var isRunning: Bool { state.withLock { $0.isRunning } }

    /// How much has its turn, or waits for it.
    var load: Int { state.withLock { $0.waiting.count } }

    /// Whether plug-ins look at records from now on. What is on its way is still appended here.
    func setWanted(_ isWanted: Bool) {
        state.withLock { state in
            state.isWanted = isWanted
            inUse.store(isWanted || state.isRunning, ordering: .relaxed)
        }
    }

    /// Runs `work` soon; after those before it, if it appends.
    func run(_ use: RecordUse, for owner: String? = nil, _ work: @escaping @Sendable () -> Void) {
        guard use == .appending else {
            state.withLock { $0.otherCount += 1 }
            let counted: @Sendable () -> Void = { [self] in
                work()
                state.withLock { $0.otherCount -= 1 }
                stuckOthers.store(false, ordering: .relaxed)
            }
            return use == .replicating ? threads.runFirst(counted) : handOn(for: owner, counted)
        }
        inTurn(for: owner, work)
    }

    /// Runs `work` when all that its owner has brought before is done, and nothing else runs.
    ///
    /// - Parameter owner: the client whose turn it takes on the threads.
    func inTurn(for owner: String? = nil, _ work: @escaping @Sendable () -> Void) {
        if add(work, of: owner) { handOn(for: owner) { self.runNext() } }
    }

    /// The same on one of the lane's threads, which does it at once if nothing is before it.
    func inTurnHere(_ work: @escaping @Sendable () -> Void) { if add(work, of: nil) { runNext() } }

    /// Answers whether it is the first.
    private func add(_ work: @escaping @Sendable () -> Void, of owner: String?) -> Bool {
        state.withLock { state in
            inUse.store(true, ordering: .relaxed)
            return state.waiting.append(work, of: owner)
        }
    }

    /// One at a time, so that lanes take turns on the threads.
    private func runNext() {
        let (work, begun) = (state.withLock { $0.waiting.first?.work }, threads.now())
        work?()
        let taken = threads.now() - begun
        // What it holds is let go outside of the lock, and may bring more.
        defer { withExtendedLifetime(work) {} }
        let next = state.withLock { state in
            state.waiting.popFirst(after: taken)
            stuckAppends.store(false, ordering: .relaxed)
            inUse.store(state.isWanted || state.isRunning, ordering: .relaxed)
            return state.waiting.first
        }
        if let next { handOn(for: next.owner) { self.runNext() } }
    }

    // MARK: What does not come back

    /// Notes that work was not done in time. Until some of its kind is, more of it would only wait, too.
    func gaveUp(on use: RecordUse) {
        // If it has just ended, nothing is left to say so later.
        state.withLock { state in
            if use == .appending {
                stuckAppends.store(state.isRunning, ordering: .relaxed)
            } else {
                stuckOthers.store(state.otherCount > 0, ordering: .relaxed)
            }
        }
    }

    func isStuck(_ use: RecordUse) -> Bool {
        use == .appending ? stuckAppends.load(ordering: .relaxed) : stuckOthers.load(ordering: .relaxed)
    }
}
