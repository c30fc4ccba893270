import BrokerPrimitives
import HeapModule

/// Timers by their key: at most one for each.
///
/// Putting a timer off, which is what heartbeats do, costs a look-up: its place in the heap is mended only when the old
/// time has come. So `nextDeadline` may be early, and `popDue` then finds nothing.
package struct TimerQueue<Key: Hashable & Sendable>: Sendable {
    private struct Entry: Comparable, Sendable {
        var time: Int64
        /// In place of its key, which may be large, and must not outlast its timer.
        var number: Int

        static func < (left: Entry, right: Entry) -> Bool { (left.time, left.number) < (right.time, right.number) }
    }

    private struct Armed: Sendable {
        var deadline: Int64
        /// Its place in the heap; later than the deadline while it is held.
        var entry: Entry
    }

    private var heap: Heap<Entry> = []
    private var armed: [Key: Armed] = [:]
    private var keys: [Int: Key] = [:]
    private var lastNumber = 0

    package init() {}

    package var count: Int { armed.count }

    /// When to look at the timers again; nil if there are none.
    package var nextDeadline: Int64? { heap.min?.time }

    /// Sets the timer, in place of what it was set to before.
    package mutating func set(_ key: Key, at deadline: Int64) {
        if let index = armed.index(forKey: key), armed.values[index].entry.time <= deadline {
            armed.values[index].deadline = deadline
        } else {
            cancel(key)
            lastNumber += 1
            let entry = Entry(time: deadline, number: lastNumber)
            (armed[key], keys[lastNumber]) = (Armed(deadline: deadline, entry: entry), key)
            heap.insert(entry)
        }
    }

    package func isSet(_ key: Key) -> Bool { armed[key] != nil }

    package mutating func cancel(_ key: Key) {
        guard let timer = armed.removeValue(forKey: key) else { return }
        keys[timer.entry.number] = nil
        armed.trim()
        // What is left of timers that are no more would stay until their time, which may be far.
        if keys.trim() || armed.isEmpty || heap.count > 2 * armed.count + 8 {
            heap = Heap(heap.unordered.filter { keys[$0.number] != nil })
        }
    }

    /// The next timer that is due, which is then no longer set.
    ///
    /// - Parameter isHeld: whether something that had come by the time when a timer was first found due has yet to be looked at: it may
    ///   put the timer off. Asked again 100 ms later.
    package mutating func popDue(_ now: Int64, unless isHeld: (Key, Int64) -> Bool = { _, _ in false }) -> Key? {
        while let first = heap.min, first.time <= now {
            _ = heap.popMin()
            guard let key = keys[first.number], var timer = armed[key] else { continue }
            if timer.deadline > now {
                timer.entry.time = timer.deadline
            } else if case let found = first.time > timer.deadline ? timer.deadline : now, isHeld(key, found) {
                (timer.deadline, timer.entry.time) = (found, now + 100)
            } else {
                cancel(key)
                return key
            }
            armed[key] = timer
            heap.insert(timer.entry)
        }
        return nil
    }
}
