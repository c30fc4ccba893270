internal import BrokerCLibrary
public import BrokerModel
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
            var time = timespec(
                tv_sec: Int(nanoseconds / 1_000_000_000), tv_nsec: Int(nanoseconds % 1_000_000_000))
            nanosleep(&time, nil)
        })

    /// Milliseconds on the monotonic clock.
    public var monotonicMilliseconds: Int64 { monotonicNanoseconds() / 1_000_000 }

    /// A generator on this world's chance.
    public var generator: Generator { Generator(draw: random) }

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

    /// What a container's control group allows of it, in bytes; nil for no limit.
    package static var memoryLimitByteCount: Int? {
        for path in ["/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes"] {
            // The older kind tells "no limit" by a number near the largest.
            if let limit = Int(ProcFile.text(path).prefix { $0 != "\n" }), limit < 1 << 60 { return limit }
        }
        return nil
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
