import ArgumentParser
import BrokerCLibrary

/// Lives that are drawn by lot, several at a time. One that goes wrong is shortened to the steps that matter.
struct RandomLives<Step: Sendable>: Sendable {
    let steps: @Sendable (_ seed: Int) -> [Step]
    /// Throws if something goes wrong.
    let live: @Sendable (_ steps: [Step], _ seed: Int) async throws -> Void
    /// A life as the tests keep it.
    let text: @Sendable (_ steps: [Step], _ seed: Int) -> String

    /// Prints how it goes, and throws if any went wrong.
    ///
    /// - Parameter failures: after so many no more are begun.
    func run(_ seeds: Range<Int>, failures: Int = 1) async throws {
        var (lived, failed) = (0, 0)
        await withTaskGroup(of: Bool.self) { group in
            func note(_ isSound: Bool) {
                lived += 1
                if !isSound { failed += 1 }
                if lived % 100 == 0 || lived == seeds.count { say("\(lived) lives, \(failed) went wrong") }
            }
            for seed in seeds where failed < failures {
                if seed >= seeds.lowerBound + 3, let life = await group.next() { note(life) }
                group.addTask { await isSound(seed) }
            }
            for await life in group { note(life) }
        }
        if failed > 0 { throw ExitCode.failure }
    }

    private func say(_ line: String) {
        print(line)
        fflush(nil)
    }

    private func isSound(_ seed: Int) async -> Bool {
        guard let first = await violation(in: steps(seed), seed) else { return true }
        say("seed \(seed): \(first)\nLooking for a shorter life like it …")
        let shortest = await shrunk(seed)
        let last = await violation(in: shortest, seed) ?? first
        say("The shortest life like that of seed \(seed): \(last)\n\(text(shortest, seed))")
        return false
    }

    private func violation(in steps: [Step], _ seed: Int) async -> String? {
        do {
            try await live(steps, seed)
            return nil
        } catch { return "\(error)" }
    }

    /// Takes out what is not needed for the life to go wrong.
    private func shrunk(_ seed: Int) async -> [Step] {
        var steps = steps(seed)
        var size = max(1, steps.count / 2)
        while true {
            var start = 0
            while start < steps.count {
                var fewer = steps
                fewer.removeSubrange(start..<min(start + size, steps.count))
                if await violation(in: fewer, seed) != nil { steps = fewer } else { start += size }
            }
            if size == 1 { return steps }
            size /= 2
        }
    }
}

extension RandomLives<LifeStep> {
    static let ofBrokers = Self { seed in
        var habits = LifeHabits(seed: UInt64(seed))
        return habits.life(10 + seed % 70)
    } live: { steps, seed in
        try await Life.live(steps, seed: UInt64(seed))
    } text: { steps, _ in
        steps.map { "  .\($0),\n" }.joined()
    }
}

extension RandomLives<ClusterStep> {
    static let ofClusters = Self(
        steps: { ClusterScenario.random($0).steps }, live: { try await ClusterLife.live(scenario($0, $1)) },
        text: { scenario($0, $1).text })

    private static func scenario(_ steps: [ClusterStep], _ seed: Int) -> ClusterScenario {
        var scenario = ClusterScenario.random(seed)
        scenario.steps = steps
        return scenario
    }
}
