internal import Synchronization

/// A row of 64-bit counters in memory of their own, added to without a lock.
///
/// An addition is one relaxed atomic instruction, about 5 ns when no other core adds to the same cache line; rows
/// begin on a line of their own. Safe on any thread. Counters wrap at 2⁶⁴.
package final class AtomicCells: Sendable {
    private static let lineByteCount = 128

    package let count: Int
    /// Memory that lives as long as the row.
    // The pointer never changes, and what it points to is only touched by atomic instructions.
    private nonisolated(unsafe) let cells: UnsafeMutablePointer<Atomic<UInt64>>

    /// Makes `count` counters, all 0.
    package init(count: Int) {
        self.count = max(1, count)
        let memory = UnsafeMutableRawPointer.allocate(
            byteCount: self.count * MemoryLayout<Atomic<UInt64>>.stride, alignment: Self.lineByteCount)
        cells = memory.bindMemory(to: Atomic<UInt64>.self, capacity: self.count)
        for index in 0..<self.count { (cells + index).initialize(to: Atomic(0)) }
    }

    deinit { UnsafeMutableRawPointer(cells).deallocate() }

    /// Adds to the counter at `index`, which must be below `count`.
    @inline(__always)
    package func add(_ amount: UInt64, at index: Int) {
        precondition(index >= 0 && index < count, "a counter beyond the row")
        cells[index].wrappingAdd(amount, ordering: .relaxed)
    }

    /// What the counter at `index`, which must be below `count`, has come to.
    package subscript(index: Int) -> UInt64 {
        precondition(index >= 0 && index < count, "a counter beyond the row")
        return cells[index].load(ordering: .relaxed)
    }
}
