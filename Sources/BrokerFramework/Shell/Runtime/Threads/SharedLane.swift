import BrokerWorld

/// A lane for all clients, in which their owners take turns. Safe on any thread.
final class SharedLane: Sendable {
    private let lane: SideLane
    private let now: @Sendable () -> Int64
    private let turns = TurnsByName()

    init(_ threads: any WorkThreads) { (lane, now) = (SideLane(threads), threads.now) }

    func count(of owner: String) -> Int { turns.count(of: owner) }

    func inTurn(for owner: String, _ work: @escaping @Sendable () -> Void) {
        turns.hand(work, of: owner, now: now) { [lane] in lane.inTurn($0) }
    }
}
