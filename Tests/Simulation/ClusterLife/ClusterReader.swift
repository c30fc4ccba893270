import BrokerModel

/// Reads what the workers have committed, from the beginning on. Used on the life's event loop.
final class ClusterReader {
    /// What such a client can do wrong, to see that it is noticed.
    enum Flaw: CaseIterable, Sendable {
        /// Shows records of open and aborted transactions.
        case readsUncommitted
        case skips
        case repeats
        case falsifies
    }

    private let client: ClusterClient
    private unowned let life: ClusterLife
    private let number: Int
    private let flaw: Flaw?
    private var positions = [Offset](repeating: 0, count: ClusterStep.partitionCount)
    /// How often it has come to the end of everything.
    private(set) var lapCount = 0
    var isDone = false
    private(set) var hasEnded = false

    init(_ number: Int, flaw: Flaw?, _ life: ClusterLife) {
        self.life = life
        self.number = number
        self.flaw = flaw
        client = ClusterClient(life)
    }

    func run() async {
        while !life.isOver, !isDone {
            if await read() { lapCount += 1 }
            await client.pause(milliseconds: 500)
        }
        client.close()
        hasEnded = true
    }

    /// Whether it has read all there is.
    private func read() async -> Bool {
        var hasAll = true
        for partition in 0..<PartitionIndex(ClusterStep.partitionCount) {
            let position = positions[Int(partition)]
            let fetched = await client.fetch(
                ClusterLife.outputTopic, partition, from: position, isCommitted: flaw != .readsUncommitted)
            guard let fetched else {
                hasAll = false
                continue
            }
            var records = fetched.records.compactMap { record in
                TransactionHistory.Output(record.value).map { (offset: record.offset, output: $0) }
            }
            positions[Int(partition)] = fetched.next
            if let last = records.last {
                if flaw == .repeats { records.append(last) }
                if flaw == .skips { records.removeLast() }
                if flaw == .falsifies { records[0].output.number += 1 }
            }
            life.history.polled(records, partition, by: number)
            if fetched.next < fetched.end { hasAll = false }
        }
        return hasAll
    }
}
