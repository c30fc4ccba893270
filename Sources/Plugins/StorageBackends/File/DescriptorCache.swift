internal import BrokerPluginAPI
internal import NIOConcurrencyHelpers
internal import Synchronization

/// Keeps the number of open descriptors within a limit.
///
/// Each file handle owns a slot; a slot holds a descriptor while the file is open. When there are too many, those not
/// used since the hand of a clock last passed them are given up (a descriptor that someone still leases is closed
/// when the lease ends). Using an open file takes no shared lock.
final class DescriptorCache: Sendable {
    final class Slot: Sendable {
        let held = Mutex<StorageDescriptor?>(nil)
        let wasUsed = Atomic<Bool>(false)
        /// Where the slot stands in the clock, −1 if nowhere. Guarded by the cache's lock.
        fileprivate nonisolated(unsafe) var place = -1
    }

    private struct Clock {
        var slots: [Slot] = []
        var hand = 0
    }

    let limit: Int
    /// Behind a lock that goes to whoever runs. The standard library's goes to who has waited longest, and threads that open
    /// and close many files would spend their time on handing it over.
    private let clock = NIOLockedValueBox(Clock())
    /// The descriptors that are open: those of slots, and those that are only leased any more.
    private let openCount = Atomic(0)

    init(limit: Int) { self.limit = max(limit, 1) }

    /// The number of slots that hold a descriptor.
    var count: Int { clock.withLockedValue { $0.slots.count } }

    /// Whether leases have taken all the room: there are to be no more.
    var isOverdrawn: Bool { openCount.load(ordering: .relaxed) > limit }

    /// Counts a descriptor until it is closed.
    func adopt(_ number: Int32) -> StorageDescriptor {
        openCount.add(1, ordering: .relaxed)
        return StorageDescriptor(number: number) { [self] number in
            closeDescriptor(number)
            openCount.subtract(1, ordering: .relaxed)
        }
    }

    /// Notes that `slot` holds a descriptor now, and makes others give theirs up if there are too many.
    func opened(_ slot: Slot) {
        // What is evicted is returned, so that it is closed outside the lock.
        _ = clock.withLockedValue { clock -> [StorageDescriptor] in
            // Another thread may have taken it away again.
            if slot.place < 0, slot.held.withLock({ $0 != nil }) {
                slot.place = clock.slots.count
                clock.slots.append(slot)
            }
            let leased = max(0, openCount.load(ordering: .relaxed) - clock.slots.count)
            return evict(downTo: max(1, limit - leased), sparing: slot, in: &clock)
        }
    }

    /// Gives up a quarter of the descriptors, for when the system has none left.
    func shrink() {
        _ = clock.withLockedValue { clock in evict(downTo: clock.slots.count * 3 / 4, sparing: nil, in: &clock) }
    }

    /// Takes `slot`'s descriptor away.
    func forget(_ slot: Slot) {
        // Who is in the clock has a descriptor.
        guard slot.held.withLock({ $0.take() }) != nil else { return }
        clock.withLockedValue { clock in
            // Another thread may have opened the file again.
            if slot.held.withLock({ $0 == nil }) { Self.remove(slot, from: &clock) }
        }
    }

    private func evict(downTo target: Int, sparing spared: Slot?, in clock: inout Clock) -> [StorageDescriptor] {
        var evicted: [StorageDescriptor] = []
        var steps = clock.slots.count * 2
        while clock.slots.count > target && steps > 0 {
            steps -= 1
            if clock.hand >= clock.slots.count { clock.hand = 0 }
            let slot = clock.slots[clock.hand]
            if slot === spared || slot.wasUsed.exchange(false, ordering: .relaxed) {
                clock.hand += 1
                continue
            }
            Self.remove(slot, from: &clock)
            if let descriptor = slot.held.withLock({ $0.take() }) { evicted.append(descriptor) }
        }
        return evicted
    }

    private static func remove(_ slot: Slot, from clock: inout Clock) {
        guard slot.place >= 0 else { return }
        let last = clock.slots.removeLast()
        if last !== slot {
            clock.slots[slot.place] = last
            last.place = slot.place
        }
        slot.place = -1
    }
}
