import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit

/// What happens in one life, and how often: its steps are drawn from this.
///
/// Each life goes without much of what there is, so that the rest meets more often than where there is a little of
/// everything (Groce et al., "Swarm Testing", ISSTA 2012). And its days are alike, but for the numbers: what goes wrong only
/// at one call, or after one pause, has many chances.
struct LifeHabits {
    private enum Kind: CaseIterable {
        case create, delete, configure, addPartition, produce, route, deleteRecords, commit, pass, verify, restore, end,
            suspend
        case beginFault, endFault

        /// How often it happens among others.
        var weight: Int {
            switch self {
            case .produce: 40
            case .pass: 16
            case .route: 15
            case .end: 12
            case .beginFault: 10
            case .create: 8
            case .configure: 6
            case .endFault: 5
            case .deleteRecords, .commit: 4
            case .delete, .verify, .suspend: 3
            case .addPartition: 2
            case .restore: 1
            }
        }

        /// A life without one of these has nothing to lose.
        var isNeeded: Bool { [.create, .produce, .pass].contains(self) }
    }

    private enum Trouble: CaseIterable { case stop, full, failed, noRoomOnce, failedLook, noDescriptor }

    private static let allPolicies = [
        "delete", "compact", "compact,delete", DropFifths.name, "compact,\(DropFifths.name)",
    ]

    private var random: SeededChance
    private let days: [[Kind]]
    private let isTroubled: Bool
    private let slots: [Int]
    private let policies: [String]
    private let retentions: [String]
    private let segmentTimes: [String]
    /// Of `flush.messages`; nil for never.
    private let flushes: [String?]
    private let partitioner: String
    private let keyCount: Int
    /// The last is as old as a record may be, and a moment later older.
    private let ages: [Int64]
    private let idempotence: [Bool]
    private let endings: [LifeStep.Ending]
    private let troubles: [Trouble]

    init(seed: UInt64) {
        var random = SeededChance(seed: seed)
        let kinds = Kind.allCases.flatMap { kind in
            let share = [0, 1, 1, 3][random.number(kind.isNeeded ? 1...2 : 0...3)]
            return Array(repeating: kind, count: kind.weight * share)
        }
        isTroubled = kinds.contains(.beginFault)
        days = (0..<random.number(1...3)).map { _ in
            (0..<random.one(of: [4, 8, 60])).map { _ in random.one(of: kinds) }
        }
        slots = random.some(of: Array(0..<LifeStep.slotCount))
        policies = random.some(of: Self.allPolicies)
        retentions = random.some(of: ["-1", "7000", "30000"])
        segmentTimes = random.some(of: ["900", "5000", "600000"])
        flushes = random.some(of: [nil, "1", "4"])
        partitioner = random.one(of: ["key-hash", "round-robin"])
        keyCount = random.one(of: [2, 5, 30])
        ages = random.some(of: [0, 0, 0, 0, 0, 40_000, .max - 500])
        idempotence = random.some(of: [false, true])
        endings = random.some(of: [.stop, .kill, .powerCut])
        troubles = random.some(of: Trouble.allCases)
        self.random = random
    }

    /// A life of so many steps, or some more. Some begin with what has gone wrong before, or nearly so: that is where the
    /// next accident may be.
    mutating func life(_ count: Int) -> [LifeStep] {
        var steps = random.number(0...3) == 0 ? accident() : [create(slots[0])]
        while steps.count < count {
            for kind in random.one(of: days) where steps.count < count { steps += next(kind) }
        }
        return steps
    }

    private mutating func accident() -> [LifeStep] {
        let accident = random.one(of: LifeAccident.all)
        return accident.steps(random.number(accident.numbers)).flatMap { step in
            random.number(0...9) == 0 ? [step] + next(random.one(of: random.one(of: days))) : [step]
        }
    }

    private mutating func next(_ kind: Kind) -> [LifeStep] {
        let slot = random.one(of: slots)
        let partition = random.number(0...2)
        switch kind {
        case .create: return [create(slot)]
        case .delete:
            guard random.number(0...2) > 0 else { return [.deleteTopic(slot)] }
            // Many a topic is made again at once, under the same name.
            let isTroubled = isTroubled && random.number(0...2) == 0
            return (isTroubled ? [.beginFault(fault()), .deleteTopic(slot), .endFault] : [.deleteTopic(slot)]) + [
                create(slot), .produce(slot, records()),
            ]
        case .configure: return [configure(slot)]
        case .addPartition: return [.addPartition(slot)]
        case .produce: return [.produce(slot, records())]
        case .route: return [.route(partitioner, records())]
        case .deleteRecords: return [.deleteRecords(slot, partition: partition, percent: random.number(0...4) * 25)]
        case .commit: return [.commitOffset(slot, partition: partition)]
        case .pass: return [.pass(seconds: random.number(1...10))]
        case .verify: return [.verify]
        case .restore: return [.restoreMetadata]
        case .end: return [.end(random.one(of: endings), startFault: random.number(0...3) == 0 ? fault() : nil)]
        // Many a pause or fault meets what a broker does by itself, or a producer who tries again, and is over.
        case .suspend: return [.suspend(afterLooks: random.number(1...300)), pause(), .endFault]
        case .beginFault:
            let records = records()
            return switch random.number(0...3) {
            case 0: [.beginFault(fault())]
            case 1: [.beginFault(fault(within: 4)), .produce(slot, records), .endFault, .produce(slot, records)]
            default: [.beginFault(fault()), pause(), .endFault]
            }
        case .endFault: return [.endFault]
        }
    }

    private mutating func pause() -> LifeStep { .pass(seconds: random.one(of: [3, 10, 60])) }

    private mutating func records() -> LifeStep.Records {
        LifeStep.Records(
            partition: random.number(0...2), key: random.number(0...9) == 0 ? nil : random.number(0...keyCount - 1),
            count: random.number(1...3), isTombstone: random.number(0...4) == 0, age: random.one(of: ages),
            isIdempotent: random.one(of: idempotence), isLarge: random.number(0...15) == 0)
    }

    /// - Parameter count: among how many calls it comes; nil for any.
    private mutating func fault(within count: Int? = nil) -> CrashStorage.Fault {
        let call = random.number(1...(count ?? random.one(of: [20, 70, 150])))
        return switch random.one(of: troubles) {
        case .stop: .stop(at: call)
        case .full: .full(from: call)
        case .failed: .fail(at: call, .failed)
        case .noRoomOnce: .fail(at: call, .noSpace)
        case .failedLook: .failLooking(at: call, .failed)
        case .noDescriptor:
            random.number(0...1) == 0 ? .failLooking(at: call, .tooManyOpenFiles) : .fail(at: call, .tooManyOpenFiles)
        }
    }

    private mutating func create(_ slot: Int) -> LifeStep {
        var configs = [
            "segment.ms": random.one(of: segmentTimes), "min.cleanable.dirty.ratio": "0.01",
            "file.delete.delay.ms": random.one(of: ["0", "5000"]), "index.interval.bytes": "100",
            "segment.bytes": "1048576", "delete.retention.ms": "\(LifeModel.deleteRetention)",
            "cleanup.policy": random.one(of: policies), "retention.ms": random.one(of: retentions),
        ]
        configs["flush.messages"] = random.one(of: flushes)
        return .createTopic(slot, partitions: random.number(1...2), configs: configs)
    }

    private mutating func configure(_ slot: Int) -> LifeStep {
        switch random.number(0...4) {
        case ..<3: .configure(slot, "cleanup.policy", random.one(of: Self.allPolicies))
        case 3: .configure(slot, "retention.ms", random.one(of: retentions))
        default: .configure(slot, "segment.ms", random.one(of: ["900", "600000"]))
        }
    }
}

extension SeededChance {
    fileprivate mutating func one<Element>(of choices: [Element]) -> Element {
        choices[number(0...choices.count - 1)]
    }

    /// One of them in half of the cases, otherwise all.
    fileprivate mutating func some<Element>(of choices: [Element]) -> [Element] {
        number(0...1) == 0 ? [one(of: choices)] : choices
    }
}
