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
}
