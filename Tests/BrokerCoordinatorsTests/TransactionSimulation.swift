import BrokerCoordinators
import BrokerModel
import BrokerPrimitives
import BrokerTestKit
import Testing

/// Producers that begin, write, commit, abort, repeat themselves and fight for one transactional id, against a shard whose writes
/// may be slow or fail, whose markers are late, and whose broker may crash.
final class TransactionSimulation {
    typealias Producer = (id: ProducerID, epoch: ProducerEpoch)

    /// A client as it sees itself.
    private struct Client {
        var producer: Producer?
        var partitions: Set<PartitionIndex> = []
        var adding: (call: CallToken, partition: PartitionIndex)?
        var beginning: CallToken?
        var ending: (call: CallToken, commits: Bool)?
        /// Another took its place, and it does not come back soon.
        var isGone = false
    }

    private let bench = TransactionBench { $0.expiration = 50_000 }
    private var random: SeededChance
    private var clients = [Client(), Client(), Client()]
    /// What clients were told of transactions, by producer and epoch.
    private var told: [String: (commits: Bool, partitions: Set<PartitionIndex>)] = [:]
    private var committedCount = 0

    init(seed: UInt64) { random = SeededChance(seed: seed) }

    func run(steps: Int) throws {
        for _ in 0..<steps {
            try act()
            hear()
        }
        bench.holdsWrites = false
        while !bench.held.isEmpty { bench.decide() }
        while !bench.markers.isEmpty { bench.deliver() }
        try judge()
        #expect(bench.answeredTwice.isEmpty)
        #expect(committedCount > 0)
        bench.advance(1_000_000)
        while !bench.markers.isEmpty { bench.deliver() }
        #expect(bench.shard.transactions.values.allSatisfy { $0.state != .ongoing && !$0.isDecided }, "none hangs")
    }

    private func act() throws {
        let index = random.number(0...(clients.count - 1))
        let client = clients[index]
        let isIdle = client.adding == nil && client.beginning == nil && client.ending == nil
        switch random.number(0...19) {
        case 0...7:
            guard isIdle, let producer = client.producer else { return begin(index) }
            let partition = PartitionIndex(random.number(0...3))
            clients[index].adding = (bench.add([partition], producer), partition)
        case 8...11:
            guard isIdle, let producer = client.producer else { return begin(index) }
            let commits = random.number(0...3) > 0
            clients[index].ending = (bench.end(commits: commits, producer), commits)
        case 12: if random.number(0...4) == 0 { begin(index) }
        case 13, 14: bench.deliver()
        case 15: bench.holdsWrites = random.number(0...2) == 0
        case 16: bench.decide(random.number(0...5) == 0 ? .notEnoughReplicas : nil)
        case 17: bench.advance(Int64(random.number(1...400)))
        case 18: if random.number(0...10) == 0 { bench.advance(60_000) }
        default:
            guard random.number(0...9) == 0 else { return }
            try bench.crash()
            // Nobody answers what was asked before; clients ask again.
            for index in clients.indices {
                clients[index].adding = nil
                clients[index].beginning = nil
                if let (_, commits) = clients[index].ending, let producer = clients[index].producer {
                    clients[index].ending = (bench.end(commits: commits, producer), commits)
                }
            }
        }
        if !bench.holdsWrites { while !bench.held.isEmpty { bench.decide() } }
    }

    private func begin(_ index: Int) {
        guard clients[index].beginning == nil, !clients[index].isGone || random.number(0...30) == 0 else { return }
        clients[index] = Client(beginning: bench.begin(timeout: 30_000))
    }

    private func hear() {
        for index in clients.indices {
            if let call = clients[index].beginning, bench.code(call) != nil {
                let producer = bench.producer(call)
                clients[index] = Client(producer: producer, isGone: producer == nil)
            }
            if let (call, partition) = clients[index].adding, let code = bench.code(call) {
                clients[index].adding = nil
                if code == .none { clients[index].partitions.insert(partition) } else { refused(index, code) }
            }
            guard let (call, commits) = clients[index].ending, let code = bench.code(call),
                let producer = clients[index].producer
            else { continue }
            clients[index].ending = nil
            if let next = bench.next(call) {
                told["\(producer.id)/\(producer.epoch)"] = (commits, clients[index].partitions)
                if commits { committedCount += 1 }
                clients[index] = Client(producer: next)
            } else if code == .coordinatorNotAvailable || code == .concurrentTransactions {
                clients[index].ending = (bench.end(commits: commits, producer), commits)
            } else {
                refused(index, code)
            }
        }
    }

    /// After anything but a passing trouble a producer begins anew.
    private func refused(_ index: Int, _ code: ErrorCode) {
        if code != .coordinatorNotAvailable, code != .concurrentTransactions { clients[index] = Client(isGone: true) }
    }

    private func judge() throws {
        var outcomes: [String: (commits: Bool, partitions: Set<PartitionIndex>)] = [:]
        for markers in bench.allMarkers {
            // The markers' epoch is above that of the records.
            let name = "\(markers.producerID)/\(markers.epoch - 1)"
            let partitions = Set(markers.partitions.map(\.partition))
            if let before = outcomes.updateValue((markers.commits, partitions), forKey: name) {
                #expect(before == (markers.commits, partitions), "\(name) ends in two ways")
            }
        }
        for (name, (commits, partitions)) in told where !partitions.isEmpty {
            let outcome = try #require(outcomes[name], "\(name) was ended, and no partition hears of it")
            #expect(outcome.commits == commits, "the producer of \(name) was told something else")
            #expect(outcome.partitions.isSuperset(of: partitions), "\(name) lacks a marker")
        }
    }
}
