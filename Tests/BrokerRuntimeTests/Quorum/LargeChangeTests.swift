import BrokerController
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import NIOEmbedded
import Synchronization
import Testing

@testable import BrokerRuntime

/// Requests that are decided beside the controller's thread, each in a second.
struct LargeChangeTests {
    private final class Answers: Sendable {
        let all = Mutex<[String]>([])
    }

    private let simulation: QuorumSimulation
    private let answers = Answers()

    init() throws {
        simulation = try QuorumSimulation(nodeCount: 1, seed: 1)
        try simulation.start(1)
        simulation.addTopic(1)
        _ = simulation.run(seconds: 1) { false }
        simulation.workTime = 1000
    }

    private func change(by user: String, over line: UInt64 = 0) {
        var context = ControllerRequestContext.broker
        context.client = RequestContext(principal: "User:\(user)", host: "", listener: "", clientID: nil)
        context.byteCount = 1 << 20
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(resourceType: 2, resourceName: "topic-1", configs: [.init(name: "retention.ms", value: "\(line)")])
        ])
        simulation.lives[1]?.controller?.decide(request, for: context, over: line) { [answers] result in
            answers.all.withLock { $0.append((try? result.get()) == nil ? "\(user) is sent back" : user) }
        }
    }

    private func answers(after milliseconds: Int64) -> [String] {
        simulation.loop.advanceTime(by: .milliseconds(milliseconds))
        return answers.all.withLock { $0 }
    }

    @Test func `what brokers want changed meanwhile waits, and does not spoil the decision`() {
        change(by: "a")
        #expect(answers(after: 100).isEmpty)
        simulation.addTopic(1)
        #expect(answers(after: 800).isEmpty && simulation.acknowledged.count == 1)
        #expect(answers(after: 200) == ["a"] && simulation.acknowledged.count == 2)
    }

    @Test func `a broker is fenced meanwhile, and the second decision is made aside, too`() {
        change(by: "a")
        #expect(answers(after: 100).isEmpty)
        simulation.lives[1]?.controller?.isGone(.init(broker: 1, epoch: 1))
        #expect(answers(after: 1800).isEmpty)
        #expect(answers(after: 200) == ["a"])
    }

    @Test func `others have their turns before a request is decided again`() {
        change(by: "first")
        change(by: "second")
        #expect(answers(after: 100).isEmpty)
        simulation.lives[1]?.controller?.isGone(.init(broker: 1, epoch: 1))
        #expect(answers(after: 3400) == ["second", "first"])
    }

    @Test(arguments: [false, true])
    func `a slow decision holds others for three seconds, and counts if they change nothing`(othersChange: Bool) {
        simulation.workTime = 30_000
        change(by: "slow")
        #expect(answers(after: 100).isEmpty)
        simulation.workTime = 10
        if othersChange {
            simulation.addTopic(1)
            change(by: "quick")
            #expect(answers(after: 3100) == ["quick"] && simulation.acknowledged.count == 2)
        }
        #expect(answers(after: 30_000).last == (othersChange ? "slow is sent back" : "slow"))
    }

    @Test func `an owner has one place, over however many brokers it asks`() {
        for line: UInt64 in 1...3 { change(by: "greedy", over: line) }
        change(by: "modest", over: 4)
        #expect(answers(after: 2400) == ["greedy is sent back", "greedy is sent back", "greedy", "modest"])
    }
}
