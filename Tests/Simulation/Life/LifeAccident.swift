import BrokerPluginAPI
import BrokerTestKit

/// A life that once lost what was acknowledged, or served it no more, with the few steps that it took.
struct LifeAccident: Sendable {
    /// What has to hold.
    let name: String
    /// At which call, look or the like it may happen; only some of them matter, and which changes with the broker.
    let numbers: ClosedRange<Int>
    let steps: @Sendable (_ number: Int) -> [LifeStep]

    private init(
        _ name: String, _ numbers: ClosedRange<Int> = 1...1, _ steps: @escaping @Sendable (_ number: Int) -> [LifeStep]
    ) {
        self.name = name
        self.numbers = numbers
        self.steps = steps
    }

    static let all = [
        LifeAccident("a compacted topic that is now deleted from keeps what lies behind a hole") { _ in
            [
                topic("compact", ["segment.ms": "600000"]), produce(key: 1, isLarge: true),
                produce(key: 2, isLarge: true), produce(key: 3), produce(key: 2, isLarge: true),
                produce(key: 3, isLarge: true), produce(key: 4, isLarge: true), produce(key: 1, isLarge: true),
                .pass(seconds: 3), .configure(0, "cleanup.policy", "delete"), .end(.kill, startFault: nil),
            ]
        },
        LifeAccident("a topic that is made again does not inherit where the one before began") { _ in
            [
                topic(), produce(3), .deleteRecords(0, partition: 0, percent: 100), .pass(seconds: 10),
                .deleteTopic(0), topic(), produce(), .end(.kill, startFault: nil),
            ]
        },
        LifeAccident("a deleted key stays deleted in a topic that is made again") { _ in
            [
                topic("compact"), produce(3), produce(3), produce(3), .pass(seconds: 1), produce(), .pass(seconds: 3),
                .deleteTopic(0), topic("compact"), produce(key: 1), produce(key: 1, isTombstone: true),
                .pass(seconds: 8), produce(3, key: 2), produce(3, key: 3), produce(3, key: 4), .pass(seconds: 1),
                produce(key: 2), .pass(seconds: 3),
            ]
        },
        LifeAccident("the log's end stays when cleaning empties its last segment") { _ in
            [
                topic("delete", ["retention.ms": "30000"]), produce(isLarge: true), produce(isLarge: true),
                produce(key: nil, age: 40_000, isLarge: true), .pass(seconds: 4),
                .configure(0, "cleanup.policy", "compact"), .pass(seconds: 3), .end(.stop, startFault: nil),
            ]
        },
        LifeAccident("a start that ends while it formats is followed by one that serves", 1...40) { call in
            [.end(.kill, startFault: .stop(at: call)), topic(), produce()]
        },
        LifeAccident("older metadata than the logs is refused") { _ in
            [topic(), .end(.stop, startFault: nil), .deleteTopic(0), topic(), produce(), .restoreMetadata]
        },
        // What a power cut leaves is left to chance.
        LifeAccident("what flush.messages promises survives a power cut", 1...6) { _ in
            [topic("delete", ["flush.messages": "4"]), produce(3), produce(), .end(.powerCut, startFault: nil)]
        },
        LifeAccident("a record is not acknowledged by an fsync that only repeats one that failed", 1...6) { call in
            [
                topic("delete", ["flush.messages": "1"]), produce(), .beginFault(.fail(at: call, .noSpace)),
                .produce(0, .init(isIdempotent: true)), .produce(0, .init(isIdempotent: true)),
                .end(.powerCut, startFault: nil),
            ]
        },
        LifeAccident("what a full disk cut short is not sealed in", 0...1) { number in
            [
                topic(), produce(), .beginFault(.full(from: 1)), produce(3), .endFault, .pass(seconds: 2), produce(),
                .pass(seconds: 2), produce(), .end(number == 0 ? .stop : .kill, startFault: nil),
            ]
        },
        LifeAccident("a topic that cannot be moved away is not written over", 1...14) { call in
            [
                topic(), produce(3), produce(3), .beginFault(.full(from: call)), .deleteTopic(0), .endFault, topic(),
                produce(), .end(.kill, startFault: nil),
            ]
        },
        // The policy is left alone for a while, since it took so long.
        LifeAccident("what a suspended cleaning could not judge is judged later", 30...60) { look in
            [
                topic("compact"), produce(), .pass(seconds: 1), produce(key: 1, isTombstone: true), .pass(seconds: 1),
                produce(key: 2), .suspend(afterLooks: look), .pass(seconds: 60), produce(key: 2), .pass(seconds: 1),
                produce(key: 3), .pass(seconds: 3),
            ]
        },
        // Of the number one part is where the first cleaning fails, the other where the second ends.
        LifeAccident("a failed cleaning leaves nothing that speaks against the next", 0...44) { number in
            [
                topic("compact,delete"), produce(), .pass(seconds: 1), produce(), .pass(seconds: 1), produce(key: 2),
                .beginFault(.full(from: 16 + number % 5)), .pass(seconds: 2), .endFault,
                .deleteRecords(0, partition: 0, percent: 50), .beginFault(.stop(at: 8 + number / 5)),
                .pass(seconds: 3),
            ]
        },
        LifeAccident("a log serves again when there is room, whatever found none", 1...40) { call in
            [
                topic("compact"), produce(3), .pass(seconds: 1), produce(3), .pass(seconds: 1), produce(),
                .beginFault(.full(from: call)), .pass(seconds: 3), .endFault, produce(), .verify,
            ]
        },
        // The second record comes behind what the first stop has indexed, and the third seals the segment.
        LifeAccident("a log that could not be recovered is not trusted later", 30...45) { look in
            [
                topic("delete", ["retention.ms": "7000", "segment.ms": "600000"]), produce(),
                .end(.stop, startFault: nil), .pass(seconds: 5), produce(), .configure(0, "segment.ms", "900"),
                produce(), .end(.kill, startFault: .failLooking(at: look, .failed)), .pass(seconds: 4),
            ]
        },
        LifeAccident("a producer goes on though a full disk took its snapshot and retention its batches") { _ in
            let again = LifeStep.produce(0, .init(isIdempotent: true))
            return [
                topic("delete", ["retention.ms": "7000", "segment.ms": "600000", "flush.messages": "1"]), again, again,
                .end(.kill, startFault: nil), again, .beginFault(.full(from: 1)), .pass(seconds: 9),
                produce(age: 40_000), .pass(seconds: 10), .beginFault(.stop(at: 5)), produce(age: 40_000), again,
            ]
        },
        LifeAccident("metadata outlives the log before its snapshot", 3...5) { number in
            (0..<3).map { .createTopic($0, partitions: 2, configs: ["cleanup.policy": "delete"]) }
                + (0..<20 * number).map { .configure(0, "retention.ms", "\(100_000 + $0)") } + [
                    .produce(0, .init(isIdempotent: true)), .end(.stop, startFault: nil),
                    .produce(1, .init(isIdempotent: true)),
                ]
        },
        LifeAccident("a group is served soon after a start that lacked a descriptor", 22...32) { number in
            [
                topic(), produce(3), .commitOffset(0, partition: 0),
                .end(.stop, startFault: .failLooking(at: 2 * number, .tooManyOpenFiles)),
            ]
        },
    ]

    private static func produce(
        _ count: Int = 1, key: Int? = 1, isTombstone: Bool = false, age: Int64 = 0, isLarge: Bool = false
    ) -> LifeStep {
        .produce(0, .init(key: key, count: count, isTombstone: isTombstone, age: age, isLarge: isLarge))
    }

    private static func topic(_ policy: String = "delete", _ configs: [String: String] = [:]) -> LifeStep {
        let standard = [
            "cleanup.policy": policy, "retention.ms": "-1", "segment.ms": "900", "segment.bytes": "1048576",
            "min.cleanable.dirty.ratio": "0.01",
            "delete.retention.ms": "\(LifeModel.deleteRetention)", "file.delete.delay.ms": "0",
        ]
        return .createTopic(0, partitions: 1, configs: standard.merging(configs) { $1 })
    }

}

extension LifeAccident {
    func live(_ number: Int) async throws {
        do { try await Life.live(steps(number), seed: UInt64(number)) } catch {
            throw ClusterLife.Violation(description: "\(name), number \(number): \(error)")
        }
    }
}
