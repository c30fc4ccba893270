import BrokerModel
import NIOCore

/// What clients of transactions did and saw, held against what Kafka promises them. The anomalies are those of Jepsen's checker for
/// Kafka (`jepsen.tests.kafka`), as far as they are wrong where every consumer reads committed records only.
struct TransactionHistory {
    /// A record that was made from one that was read.
    struct Output: Hashable, Sendable {
        /// The record it was made from.
        var source: PartitionIndex
        var number: Int64
        /// The transaction that it was written in; another one each time that it is tried.
        var transaction: Int64

        init(source: PartitionIndex, number: Int64, transaction: Int64) {
            (self.source, self.number, self.transaction) = (source, number, transaction)
        }

        init?(_ bytes: ByteBuffer) {
            var bytes = bytes
            guard let (source, number, transaction) = bytes.readMultipleIntegers(as: (Int32, Int64, Int64).self) else {
                return nil
            }
            self.init(source: source, number: number, transaction: transaction)
        }

        var bytes: ByteBuffer {
            var bytes = ByteBuffer()
            bytes.writeMultipleIntegers(source, number, transaction)
            return bytes
        }
    }

    enum Anomaly: String, CaseIterable, Sendable {
        case abortedRead = "a record of an aborted transaction was read"
        case tornTransaction = "a part of a transaction was read, and the rest is not there"
        case lostWrite = "a committed record is not there"
        case duplicate = "a record is there twice"
        case unprocessed = "a record was passed over"
        case disorder = "records of one source are out of order"
        case inconsistentOffset = "two readers saw other records at one offset"
        case skippedPoll = "a reader was not given a record"
        case repeatedPoll = "a reader was given a record again"
    }

    private struct Transaction {
        var outputs: [Output] = []
        /// Nil as long as nobody knows.
        var isCommitted: Bool?
    }

    private struct Place: Hashable {
        var partition: PartitionIndex
        var offset: Offset
    }

    private var transactions: [Int64: Transaction] = [:]
    private var polls: [Int: [PartitionIndex: [(offset: Offset, output: Output)]]] = [:]

    // MARK: What happens

    mutating func began(_ outputs: [Output]) {
        for output in outputs { transactions[output.transaction, default: Transaction()].outputs.append(output) }
    }

    mutating func ended(_ transaction: Int64, isCommitted: Bool) {
        transactions[transaction]?.isCommitted = isCommitted
    }

    mutating func polled(_ records: [(offset: Offset, output: Output)], _ partition: PartitionIndex, by reader: Int) {
        polls[reader, default: [:]][partition, default: []] += records
    }

    mutating func forget(reader: Int) { polls[reader] = nil }

    // MARK: What is wrong with it

    /// Whether something was made of every record.
    ///
    /// - Parameter sources: how many records each source partition has.
    func covers(_ sources: [Int]) -> Bool {
        var seen = Set<[Int64]>()
        for partitions in polls.values {
            for records in partitions.values {
                for (_, output) in records { seen.insert([Int64(output.source), output.number]) }
            }
        }
        return seen.count >= sources.reduce(0, +)
    }

    /// - Parameter sources: how many records each source partition has; all of them are processed by now, and every reader has read
    ///   all there is.
    func anomalies(sources: [Int]) -> [(anomaly: Anomaly, what: String)] {
        var found: [(anomaly: Anomaly, what: String)] = []
        var log: [Place: Output] = [:]
        for (reader, partitions) in polls {
            for (partition, records) in partitions {
                var last: Offset = -1
                for (offset, output) in records {
                    if offset <= last { found.append((.repeatedPoll, "reader \(reader), \(partition)@\(offset)")) }
                    last = max(last, offset)
                    let known = log.updateValue(output, forKey: Place(partition: partition, offset: offset))
                    if let known, known != output {
                        found.append((.inconsistentOffset, "\(partition)@\(offset): \(known) and \(output)"))
                    }
                }
            }
        }
        for (reader, partitions) in polls {
            for place in log.keys
            where partitions[place.partition]?.contains(where: { $0.offset == place.offset }) != true {
                found.append((.skippedPoll, "reader \(reader), \(place.partition)@\(place.offset)"))
            }
        }
        let seen = Dictionary(grouping: log.values) { $0.transaction }
        for (id, outputs) in seen where transactions[id]?.isCommitted == false {
            found.append((.abortedRead, "\(outputs)"))
        }
        for (id, transaction) in transactions where transaction.isCommitted != false {
            let missing = Set(transaction.outputs).subtracting(seen[id] ?? [])
            guard !missing.isEmpty else { continue }
            if seen[id] != nil {
                found.append((.tornTransaction, "\(missing)"))
            } else if transaction.isCommitted == true {
                found.append((.lostWrite, "\(missing)"))
            }
        }
        for (source, count) in sources.enumerated() {
            let outputs = log.filter { $0.value.source == PartitionIndex(source) }
            let byNumber = Dictionary(grouping: outputs) { $0.value.number }
            for (number, places) in byNumber where places.count > 1 {
                found.append((.duplicate, "\(number) of \(source): \(places.map(\.key))"))
            }
            for number in 0..<Int64(count) where byNumber[number] == nil {
                found.append((.unprocessed, "\(number) of \(source)"))
            }
            for (partition, places) in Dictionary(grouping: outputs, by: \.key.partition) {
                let numbers = places.sorted { $0.key.offset < $1.key.offset }.map(\.value.number)
                if numbers != numbers.sorted() { found.append((.disorder, "\(source) in \(partition): \(numbers)")) }
            }
        }
        return found
    }
}
