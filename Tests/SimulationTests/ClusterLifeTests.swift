import BrokerModel
import BrokerTestKit
import Foundation
import Testing

@testable import Simulation

/// Whatever happens to the nodes of a cluster and between them, what was acknowledged is there once and in order.
struct ClusterLifeTests {
    private static let directory = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "Scenarios")

    /// All of them, or those whose names begin with `BROKER_CLUSTER_SCENARIO`.
    private static func scenarios() throws -> [String] {
        let chosen = ProcessInfo.processInfo.environment["BROKER_CLUSTER_SCENARIO"] ?? ""
        return try FileManager.default.contentsOfDirectory(atPath: Self.directory.path).filter {
            $0.hasPrefix(chosen)
        }
    }

    @Test(arguments: try scenarios()) func `what went wrong once goes well`(file: String) async throws {
        let text = try String(contentsOf: Self.directory.appending(path: file), encoding: .utf8)
        try await ClusterLife.live(try ClusterScenario(text))
    }

    @Test func `a scenario is read as it was written`() throws {
        for scenario in (0..<30).map(ClusterScenario.random) { #expect(try ClusterScenario(scenario.text) == scenario) }
    }

    @Test func `the compacted topic is compacted on every replica`() async throws {
        let steps: [ClusterStep] = [.produce(0, count: 30), .pass(milliseconds: 4000)]
        let trace = try await ClusterLife.live(
            ClusterScenario(seed: 1, shape: ClusterShape(compacts: true), steps: steps))
        #expect(trace.filter { $0.hasSuffix(" of 30 records") && !$0.contains("keeps 30") }.count == 3)
    }

    /// Without the variable each table of the process has an order of its own.
    @Test(
        .enabled(if: ProcessInfo.processInfo.environment["SWIFT_DETERMINISTIC_HASHING"] != nil), .serialized,
        arguments: 0..<4)
    func `the same seed gives the same trace`(seed: Int) async throws {
        let (first, second) = (try await ClusterLife.live(.random(seed)), try await ClusterLife.live(.random(seed)))
        let difference = zip(first, second).first { $0 != $1 }
        #expect(difference == nil)
        #expect(first.count == second.count)
    }

    /// Clients that make a mistake on purpose, and how that shows.
    private static let mistakes: [(ClusterLife.Flaws, TransactionHistory.Anomaly)] = [
        (.init(worker: .passesOver), .unprocessed), (.init(worker: .writesInPart), .tornTransaction),
        (.init(worker: .forgetsProgress), .duplicate), (.init(worker: .writesAside), .abortedRead),
        (.init(worker: .misremembers), .lostWrite), (.init(worker: .turnsAround), .disorder),
        (.init(reader: .readsUncommitted), .abortedRead), (.init(reader: .skips), .skippedPoll),
        (.init(reader: .repeats), .repeatedPoll), (.init(reader: .falsifies), .inconsistentOffset),
    ]

    @Test(arguments: mistakes)
    func `a client that gets exactly once wrong is found out`(
        flaws: ClusterLife.Flaws, anomaly: TransactionHistory.Anomaly
    ) async throws {
        let steps = (0..<12).flatMap { [ClusterStep.produce($0 % 2, count: 5), .pass(milliseconds: 700)] }
        var found: [String] = []
        // It takes a transaction that is aborted at the right moment.
        for seed in UInt64(1)...20 where !found.contains(where: { $0.contains(anomaly.rawValue) }) {
            do { try await ClusterLife.live(ClusterScenario(seed: seed, steps: steps), flaws: flaws) } catch {
                found.append("\(error)")
            }
        }
        #expect(found.contains { $0.contains(anomaly.rawValue) }, "\(found)")
    }
}
