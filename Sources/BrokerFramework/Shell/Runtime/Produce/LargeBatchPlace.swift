import BrokerPrimitives
import BrokerWorld
import Dispatch

/// A thread's right to hold a batch that decompresses to more than 4 MiB, from `take` to the end of its scope. Each pool of threads has
/// its own bounds, and a batch of 4 KB can be 128 MiB: so the process has one place for each 2 GiB of memory.
struct LargeBatchPlace: ~Copyable {
    static let smallByteCount = 4 << 20
    private static let free = DispatchSemaphore(value: max(1, Machine.usableByteCount >> 31))

    /// Nil until one was asked for.
    private var isTaken: Bool?

    deinit { if isTaken == true { Self.free.signal() } }

    /// Waits two seconds at most: others want the thread.
    mutating func take() throws(PartitionError) {
        if isTaken == nil { isTaken = Self.free.wait(timeout: .now() + 2) == .success }
        try check()
    }

    /// Throws if none was to be had.
    func check() throws(PartitionError) {
        guard isTaken == false else { return }
        throw PartitionError(.requestTimedOut, "Too many large batches are being decompressed. Try again.")
    }
}
