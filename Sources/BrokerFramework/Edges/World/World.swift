internal import BrokerCLibrary
public import BrokerModel
package import BrokerPrimitives
internal import CBrokerGlibc

/// Time and chance, handed in: the only door to the system's clocks and random source.
public struct World: Sendable {
    /// Nanoseconds on a clock that never goes back. Only differences mean anything.
    public var monotonicNanoseconds: @Sendable () -> Int64
    /// The time of day. May jump.
    public var wallTime: @Sendable () -> Timestamp
    /// 64 random bits.
    public var random: @Sendable () -> UInt64
    /// Holds up the thread for so many nanoseconds, or not at all where time is not real. Only for threads that may block.
    public var pause: @Sendable (Int64) -> Void

    public init(
        monotonicNanoseconds: @escaping @Sendable () -> Int64, wallTime: @escaping @Sendable () -> Timestamp,
        random: @escaping @Sendable () -> UInt64, pause: @escaping @Sendable (Int64) -> Void = { _ in }
    ) {
        self.pause = pause
        self.monotonicNanoseconds = monotonicNanoseconds
        self.wallTime = wallTime
        self.random = random
    }

    /// The system's clocks and random source.
    public static let system = World(
        monotonicNanoseconds: { nanoseconds(of: CLOCK_MONOTONIC) },
        wallTime: { Timestamp(nanoseconds(of: CLOCK_REALTIME) / 1_000_000) },
        random: { UInt64.random(in: .min ... .max) },
        pause: { nanoseconds in
            var time = timespec(tv_sec: Int(nanoseconds / 1_000_000_000), tv_nsec: Int(nanoseconds % 1_000_000_000))
            nanosleep(&time, nil)
        })

    /// Milliseconds on the monotonic clock.
    public var monotonicMilliseconds: Int64 { monotonicNanoseconds() / 1_000_000 }

    /// A generator on this world's chance.
    public var generator: Generator { Generator(draw: random) }

    /// A new id by this world's chance.
    package func randomID() -> KafkaUUID {
        var generator = self.generator
        return .random(using: &generator)
    }

    /// Draws from a world's chance.
    public struct Generator: RandomNumberGenerator, Sendable {
        let draw: @Sendable () -> UInt64
        public mutating func next() -> UInt64 { draw() }
    }

    static func nanoseconds(of clock: clockid_t) -> Int64 {
        var time = timespec()
        clock_gettime(clock, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }
}

/// What the machine has.
public enum Machine {
    /// The machine's memory in bytes.
    public static var memoryByteCount: Int {
        max(1 << 28, Int(sysconf(Int32(_SC_PHYS_PAGES))) * Int(sysconf(Int32(_SC_PAGESIZE))))
    }

    /// What this process may have of it.
    package static let usableByteCount = min(memoryByteCount, memoryLimitByteCount ?? .max)

    /// What the process's control group, and those above it, allow of it, in bytes; nil for no limit.
    package static var memoryLimitByteCount: Int? { memoryLimitByteCount(in: ProcFile.text) }

    package static func memoryLimitByteCount(in text: (_ path: String) -> String) -> Int? {
        let groups = text("/proc/self/cgroup").split(separator: "\n").map {
            $0.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false).dropFirst()
        }
        let limits = [("", "memory.max"), ("memory", "memory.limit_in_bytes")].flatMap {
            (controller: Substring, file: Substring) -> [Int] in
            let folders = groups.first { $0.first == controller }?.last?.split(separator: "/") ?? []
            return (0...folders.count).compactMap { depth in
                let path: [Substring] = ["/sys/fs/cgroup", controller] + folders.prefix(depth) + [file]
                return Int(text(path.filter { !$0.isEmpty }.joined(separator: "/")).prefix { $0 != "\n" })
            }
        }
        // The older kind tells "no limit" by a number near the largest.
        return limits.filter { $0 < 1 << 60 }.min()
    }

    /// Gives memory that was freed, and that the allocator keeps for itself, back to the system, if it is much.
    ///
    /// After a burst the GNU allocator may keep hundreds of megabytes for blocks that never come again. May block for
    /// some milliseconds.
    ///
    /// - Parameter onEachThread: carries out what it is given soon, once on each thread that allocates much: what such
    ///   a thread freed last only that thread can give back.
    public static func returnFreedMemory(onEachThread: (@escaping @Sendable () -> Void) -> Void) {
        guard cbroker_return_freed_memory(8 << 20) else { return }
        onEachThread { cbroker_return_freed_memory_of_thread() }
    }

    /// For how long this thread has had a processor.
    package static var threadMilliseconds: Int { Int(World.nanoseconds(of: CLOCK_THREAD_CPUTIME_ID) / 1_000_000) }
}
