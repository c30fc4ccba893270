import BrokerModel
import BrokerPrimitives
import BrokerTestKit

/// All that decides the life of a cluster. Those that once went wrong lie in `SimulationTests/Scenarios`, shortened to the steps that matter.
struct ClusterScenario: Hashable, Sendable {
    var seed: UInt64
    var shape = ClusterShape()
    var steps: [ClusterStep]

    static func random(_ seed: Int) -> ClusterScenario {
        var random = SeededChance(seed: UInt64(seed))
        let shape = ClusterShape.random(&random)
        return ClusterScenario(
            seed: UInt64(seed), shape: shape, steps: ClusterStep.life(of: 15 + seed % 40, shape, &random))
    }
}

// MARK: Files

extension ClusterScenario {
    /// The seed, the shape, and a line for each step.
    var text: String {
        (["seed \(seed)", "\(shape)"] + steps.map { "\($0)" }).map { $0.replacing(/(\w+\.)+/, with: "") + "\n" }
            .joined()
    }

    init(_ text: String) throws {
        let lines = text.split(separator: "\n").map(Line.init)
        guard lines.count >= 2 else { throw ClusterLife.Violation(description: "the seed or the shape is missing") }
        self.init(
            seed: try lines[0].number(0),
            shape: try ClusterShape(
                controllerCount: lines[1].number(0), brokerCount: lines[1].number(1), isCombined: lines[1].flag(2),
                flushes: lines[1].flag(3)),
            steps: try lines.dropFirst(2).map { try $0.step })
        guard lines[1].numbers.count > 4 else { return }
        shape.retryMilliseconds = try lines[1].number(4)
        shape.compacts = try lines[1].flag(5)
        if lines[1].numbers.count > 6 {
            (shape.deletes, shape.electsUncleanly) = try (lines[1].flag(6), lines[1].flag(7))
        }
    }

    private struct Line {
        let words: [Substring]
        let numbers: [Int]

        init(_ text: Substring) {
            words = text.split { !$0.isLetter && !$0.isNumber && $0 != "-" }
            numbers = words.compactMap { ["false": 0, "true": 1][$0] ?? Int($0) }
        }

        func number<Number: BinaryInteger>(_ index: Int) throws -> Number {
            guard index < numbers.count else { throw ClusterLife.Violation(description: "\(words) lacks a number") }
            return Number(numbers[index])
        }

        func flag(_ index: Int) throws -> Bool { try number(index) == 1 }

        var step: ClusterStep {
            get throws {
                switch words.first {
                case "produce": try .produce(number(0), count: number(1))
                case "end" where words.last == "stop": try .end(number(0), .stop)
                case "end" where words.last == "kill": try .end(number(0), .kill)
                case "end" where words.last == "powerCut": try .end(number(0), .powerCut)
                case "blackOut": try .blackOut(sparing: number(0))
                case "wipe": try .wipe(number(0))
                case "start": try .start(number(0))
                case "setClock": try .setClock(number(0), seconds: number(1))
                case "silence": try .silence(number(0), sends: flag(1), hears: flag(2))
                case "sever": try .sever(number(0), from: number(1))
                case "heal": .heal
                case "delay": try .delay(number(0), milliseconds: number(1))
                case "disconnect": try .disconnect(number(0))
                case "slowDisk": try .slowDisk(number(0), milliseconds: number(1))
                case "fillDisk": try .fillDisk(number(0), call: number(1))
                case "freeze": try .freeze(number(0), milliseconds: number(1))
                case "failDisk": try .failDisk(number(0), call: number(1))
                case "pass": try .pass(milliseconds: number(0))
                case "reassign": try .reassign(number(0), numbers.dropFirst().map { NodeID($0) })
                case "lowerMinInSync": .lowerMinInSync
                case "electPreferred": .electPreferred
                case "replaceWorker": try .replaceWorker(number(0), isDead: flag(1))
                case "verify": .verify
                default: throw ClusterLife.Violation(description: "there is no step \(words)")
                }
            }
        }
    }
}
