import BrokerCLibrary
import Testing

/// Lives that are drawn by lot, several at a time. One that goes wrong is shortened to the steps that matter.
enum RandomLives {
    typealias Living<Step> = @Sendable (_ steps: [Step], _ seed: Int) async throws -> Void

    private static func setting(_ name: String, _ standard: Int) -> Int {
        getenv(name).flatMap { Int(String(cString: $0)) } ?? standard
    }

    /// So many lives that went wrong are enough to look at.
    private static let failureLimit = setting("BROKER_LIFE_FAILURES", 3)

    private static let shrinks = setting("BROKER_LIFE_SHRINKS", 1) != 0

    /// - Parameters:
    ///   - variables: what the names of environment variables begin with that say which seeds, and how many.
    ///   - live: throws if something goes wrong.
    ///   - keep: is given the shortest life that goes wrong.
    static func live<Step: Sendable>(
        _ variables: String, standard: Int, steps: @escaping @Sendable (Int) -> [Step], _ live: @escaping Living<Step>,
        keep: @escaping Living<Step> = { _, _ in }
    ) async {
        let first = setting("\(variables)_FIRST", 0)
        let count = setting("\(variables)_COUNT", standard)
        var (lived, stepCount, failed) = (0, 0, 0)
        await withTaskGroup(of: (steps: Int, isSound: Bool).self) { group in
            func note(_ life: (steps: Int, isSound: Bool)) {
                lived += 1
                stepCount += life.steps
                if !life.isSound { failed += 1 }
                if lived % 1000 == 0 { print("\(lived) lives, \(stepCount) steps, \(failed) went wrong") }
            }
            for seed in first..<first + count where failed < Self.failureLimit {
                if seed >= first + 3, let life = await group.next() { note(life) }
                group.addTask { await Self.live(steps(seed), seed, live, keep) }
            }
            for await life in group { note(life) }
        }
        print("\(lived) lives, \(stepCount) steps, \(failed) went wrong")
    }

    private static func live<Step: Sendable>(
        _ steps: [Step], _ seed: Int, _ live: @escaping Living<Step>, _ keep: Living<Step>
    ) async -> (steps: Int, isSound: Bool) {
        guard let violation = await violation(in: steps, seed, live) else { return (steps.count, true) }
        print("seed \(seed): \(violation)\nLooking for a shorter life like it …")
        fflush(nil)
        guard shrinks else {
            Issue.record("seed \(seed) went wrong")
            return (steps.count, false)
        }
        let shortest = await shrunk(steps, seed, live)
        await #expect(throws: Never.self) { try await keep(shortest, seed) }
        let last = await Self.violation(in: shortest, seed, live) ?? violation
        Issue.record(
            """
            seed \(seed): \(violation)
            The shortest life like it, \(shortest.count) steps: \(last)
            \(shortest.map { "  .\($0)," }.joined(separator: "\n"))
            """)
        return (steps.count, false)
    }

    private static func violation<Step: Sendable>(
        in steps: [Step], _ seed: Int, _ live: @escaping Living<Step>
    ) async -> String? {
        do {
            try await live(steps, seed)
            return nil
        } catch { return "\(error)" }
    }

    /// Takes out what is not needed for the life to go wrong.
    private static func shrunk<Step: Sendable>(
        _ steps: [Step], _ seed: Int, _ live: @escaping Living<Step>
    ) async -> [Step] {
        var steps = steps
        var size = max(1, steps.count / 2)
        while true {
            var start = 0
            while start < steps.count {
                var fewer = steps
                fewer.removeSubrange(start..<min(start + size, steps.count))
                if await violation(in: fewer, seed, live) != nil { steps = fewer } else { start += size }
            }
            if size == 1 { return steps }
            size /= 2
        }
    }
}
