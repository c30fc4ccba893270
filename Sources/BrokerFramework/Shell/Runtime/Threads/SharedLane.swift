import BrokerWorld

/// A lane for all clients, in which their owners take turns. Safe on any thread.
final class SharedLane: Sendable {
    private let lane: SideLane
    private let turns = TurnsByName()

    init(_ threads: any WorkThreads) { lane = SideLane(threads) }

    func count(of owner: String) -> Int { turns.count(of: owner) }

    func inTurn(for owner: String, _ work: @escaping @Sendable () -> Void) {
        turns.hand(work, of: owner) { [lane] in lane.inTurn($0) }
    }
}
