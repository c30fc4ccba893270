import BrokerWorld

/// Threads that run what is handed to them, soon and in no particular order.
package protocol WorkThreads: Sendable {
    func run(_ work: @escaping @Sendable () -> Void)

    /// The same for a client's: owners take turns, however much each of them has.
    func run(for owner: String, _ work: @escaping @Sendable () -> Void)

    /// The same for what takes long because somebody has asked for much: it leaves some of the threads to the others.
    func runLong(_ work: @escaping @Sendable () -> Void)

    /// The same for what another node waits for: it goes before what clients have asked for.
    func runFirst(_ work: @escaping @Sendable () -> Void)

    /// In nanoseconds, by which turns on them are measured; it stands still where they are not.
    @Sendable func now() -> Int64

    /// How much work was ever handed in.
    var begunCount: Int { get }

    /// Returns once nothing is under way.
    func idle() async

    /// Does what was handed in, and ends the threads.
    func stop() async
}

/// How many of many things are done in one go: thousands that are small would take longer to be handed over than to be done,
/// and a few that are large want a thread each.
func workSize(of count: Int) -> Int { min(max(1, count / 200), 50) }

extension WorkThreads {
    package func run(for owner: String, _ work: @escaping @Sendable () -> Void) { run(work) }

    @Sendable package func now() -> Int64 { 0 }

    package func runLong(_ work: @escaping @Sendable () -> Void) { run(work) }

    package func runFirst(_ work: @escaping @Sendable () -> Void) { run(work) }

    /// Runs `work`, which may block; returns when it is done.
    package func perform(_ work: @escaping @Sendable () -> Void) async {
        await told { tell in run { tell(work()) } }
    }

    /// Runs `work` for each of `items`, several at a time; returns when all are done.
    package func forEach<Item: Sendable>(_ items: [Item], _ work: @escaping @Sendable (Item) -> Void) async {
        let size = workSize(of: items.count)
        await withTaskGroup(of: Void.self) { group in
            for chunk in items.chunks(ofCount: size) {
                group.addTask { await perform { for item in chunk { work(item) } } }
            }
        }
    }
}
