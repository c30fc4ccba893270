extension ClusterLife {
    /// Clients that make a mistake on purpose, and how that shows.
    private static let mistakes: [(Flaws, TransactionHistory.Anomaly)] = [
        (.init(worker: .passesOver), .unprocessed), (.init(worker: .writesInPart), .tornTransaction),
        (.init(worker: .forgetsProgress), .duplicate), (.init(worker: .writesAside), .abortedRead),
        (.init(worker: .misremembers), .lostWrite), (.init(worker: .turnsAround), .disorder),
        (.init(reader: .readsUncommitted), .abortedRead), (.init(reader: .skips), .skippedPoll),
        (.init(reader: .repeats), .repeatedPoll), (.init(reader: .falsifies), .inconsistentOffset),
    ]

    /// Sees that the simulation itself can be relied on. Needs `SWIFT_DETERMINISTIC_HASHING`.
    static func examine() async throws {
        print("the same seed gives the same trace")
        for seed in 0..<4 {
            let (first, second) = (try await live(.random(seed)), try await live(.random(seed)))
            guard first != second else { continue }
            let difference = zip(first + ["the end"], second + ["the end"]).first { $0 != $1 }
            throw Violation(description: "seed \(seed) has two traces: \(String(describing: difference))")
        }
        print("a client that gets exactly once wrong is found out")
        for (flaws, anomaly) in mistakes { try await findOut(flaws, by: anomaly) }
    }

    private static func findOut(_ flaws: Flaws, by anomaly: TransactionHistory.Anomaly) async throws {
        let steps = (0..<12).flatMap { [ClusterStep.produce($0 % 2, count: 5), .pass(milliseconds: 700)] }
        var found: [String] = []
        // It takes a transaction that is aborted at the right moment.
        for seed in UInt64(1)...20 {
            do { try await live(ClusterScenario(seed: seed, steps: steps), flaws: flaws) } catch {
                if "\(error)".contains(anomaly.rawValue) { return }
                found.append("\(error)")
            }
        }
        throw Violation(description: "\(flaws) does not show as \(anomaly), but as \(found)")
    }
}
