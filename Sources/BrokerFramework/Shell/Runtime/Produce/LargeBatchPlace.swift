import BrokerPrimitives
import BrokerWorld
import Dispatch
import NIOConcurrencyHelpers
import Synchronization

/// A thread's right to hold a batch that decompresses to more than 4 MiB, from `take` to the end of its scope. Each pool of threads has
/// its own bounds, and a batch of 4 KB can be 128 MiB: so the process has one place for each 2 GiB of memory.
struct LargeBatchPlace: ~Copyable {
    static let smallByteCount = 4 << 20
    private static let count = max(1, Machine.usableByteCount >> 31)
    private static let free = DispatchSemaphore(value: count)
    /// One taker has or waits for half of them at most, or one: so others are soon the next.
    private static let turns = TurnsByName()
    private static let takingCount = Atomic<UInt>(0)

    private let taker: String
    private var turn: NIOLockedValueBox<TurnsByName.Turn?>?
    /// Nil until one was asked for.
    private var isTaken: Bool?

    /// - Parameter taker: the owner that has sent the batch, or reads it.
    init(for taker: String) { self.taker = taker }

    deinit { if isTaken == true { Self.free.signal() } }

    /// Waits two seconds for the taker's own, since others want the thread; then half a minute for those of others.
    mutating func take() throws(PartitionError) {
        guard isTaken == nil else { return try check() }
        let (given, come) = (NIOLockedValueBox<TurnsByName.Turn?>(nil), DispatchSemaphore(value: 0))
        let row = Self.takingCount.wrappingAdd(1, ordering: .relaxed).newValue % UInt(max(1, Self.count / 2))
        Self.turns.wait(for: "\(row) \(taker)") { turn in
            given.withLockedValue { $0 = turn }
            come.signal()
        }
        turn = given
        isTaken = come.wait(timeout: .now() + 2) == .success && Self.free.wait(timeout: .now() + 30) == .success
        try check()
    }

    /// Throws if none was to be had.
    func check() throws(PartitionError) {
        guard isTaken == false else { return }
        throw PartitionError(.requestTimedOut, "Too many large batches are being decompressed. Try again.")
    }
}
