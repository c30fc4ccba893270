import BrokerCommitLog
import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerPrimitives
import NIOCore

import BrokerRuntime

/// What must be so when all faults have ended.
extension ClusterLife {
    /// Of all topics, as each node knows them.
    var partitions: [[TopicPartition: PartitionImage]] {
        nodes.map { node in
            var all: [TopicPartition: PartitionImage] = [:]
            for name in node.image?.topics.names ?? [] {
                for (index, partition) in (node.image?.topics[name]?.partitions ?? []).enumerated() {
                    all[TopicPartition(topic: name, partition: PartitionIndex(index))] = partition
                }
            }
            return all
        }
    }

    /// Whether every node runs, and every replica is in sync, as all of them know.
    var isWhole: Bool {
        let partitions = partitions
        return nodes.allSatisfy { $0.broker != nil && $0.image?.liveBrokers.count == shape.brokerCount }
            && partitions.allSatisfy { $0 == partitions[0] }
            && partitions[0].values.allSatisfy {
                $0.leader != -1 && !$0.isBeingReassigned && $0.isr.count == $0.replicas.count
            }
    }

    func verify() async throws {
        try await heal()
        for writer in writers { try verify(writer) }
        try await verifyRouting()
        try await verifyTransactions()
        for (partition, image) in partitions[0].sorted(by: { $0.key < $1.key }) {
            if let keyedWriter, partition.topic == keyedWriter.topic {
                for id in image.replicas { try await verifyKeys(of: keyedWriter, on: id) }
                continue
            }
            if let deleter, partition.topic == ClusterDeleter.cleanTopic {
                for id in image.replicas { try await verifyRest(of: deleter, on: id) }
                continue
            }
            do {
                try await wait("have equal replicas of \(partition)") {
                    let logs = try image.replicas.map { try log(of: partition, on: $0) }
                    // Who is elected uncleanly may have what the others have deleted.
                    let start =
                        partition.topic == ClusterDeleter.uncleanTopic
                        ? logs.compactMap { $0?.logStartOffset }.max() : nil
                    return try Set(image.replicas.map { try bytes(of: partition, on: $0, from: start) }).count == 1
                        && Set(logs.map { $0?.logEndOffset }).count == 1
                }
            } catch {
                let replicas = try image.replicas.map { "\($0): \(try offsets(of: partition, on: $0))" }
                throw Violation(description: "\(partition) has other batches on \(replicas)")
            }
        }
    }

    /// What was acknowledged is there once and in order, and what was there is there still.
    private func verify(_ writer: ClusterWriter) throws {
        let partition = TopicPartition(topic: Self.topic, partition: writer.partition)
        let values = try values(of: partition, on: partitions[0][partition]?.leader ?? -1)
        guard values == writer.acknowledged else {
            throw Violation(description: "\(partition) has \(values), acknowledged were \(writer.acknowledged)")
        }
        guard values.starts(with: writer.seen) else {
            throw Violation(description: "\(partition) had \(writer.seen), and now has \(values)")
        }
        writer.seen = values
    }

    /// Each replica compacts by itself, and has the last value of each key, and no key that was deleted.
    private func verifyKeys(of writer: ClusterWriter, on id: NodeID) async throws {
        let partition = TopicPartition(topic: writer.topic, partition: writer.partition)
        let table = Compaction.table(writer.acknowledged.map(Compaction.record))
        try await wait("find \(table) in \(partition) on \(id)") {
            try Compaction.table(contents(of: partition, on: id)) == table
        }
        let count = try contents(of: partition, on: id).count
        view.note("\(id) keeps \(count) of \(writer.acknowledged.count) records")
    }

    /// Each replica has all that was not deleted, and nothing that was.
    private func verifyRest(of deleter: ClusterDeleter, on id: NodeID) async throws {
        let partition = TopicPartition(topic: deleter.writer.topic, partition: 0)
        let end = Offset(deleter.writer.acknowledged.count)
        try await wait("find \(partition) from \(deleter.deleted) to \(end) on \(id)") {
            guard let log = try log(of: partition, on: id), log.logEndOffset == end else { return false }
            let start = log.logStartOffset
            return try (deleter.deleted.acknowledged...deleter.deleted.asked).contains(start)
                && values(of: partition, on: id).drop { $0 < start }.elementsEqual(start..<end)
        }
    }

    /// What was sent to a topic that places records itself is in one partition, once, and in the order in which it was sent.
    private func verifyRouting() async throws {
        let sent = routedWriters.flatMap(\.acknowledged)
        var found: [[Int64]] = []
        // What is on its way is not to be found yet.
        for _ in 0..<400 {
            found = try routedWriters.map { writer in
                let partition = TopicPartition(topic: Self.routedTopic, partition: writer.partition)
                return try values(of: partition, on: partitions[0][partition]?.leader ?? -1)
            }
            if found.reduce(0, { $0 + $1.count }) >= sent.count { break }
            await pass(100)
        }
        guard found.joined().sorted() == sent.sorted() else {
            throw Violation(description: "\(Self.routedTopic) has \(found), acknowledged were \(sent)")
        }
        for numbers in found {
            let bySender = Dictionary(grouping: numbers) { $0 / Self.numbersOfWriter }
            guard bySender.values.allSatisfy({ $0 == $0.sorted() }) else {
                throw Violation(description: "\(Self.routedTopic) has records out of order: \(numbers)")
            }
        }
    }

    /// Everything that was written was processed once, and whoever reads what was made of it sees all of that.
    private func verifyTransactions() async throws {
        let sources = writers.map(\.acknowledged.count)
        let another = hireReader(readers.count, flaw: nil)
        readers.append(another)
        // What is missing then is missing for good.
        for _ in 0..<1200 where !history.covers(sources) { await pass(100) }
        let laps = readers.map(\.lapCount)
        try await wait("read all that was committed") { zip(readers, laps).allSatisfy { $0.lapCount > $1 + 1 } }
        let anomalies = history.anomalies(sources: sources)
        guard anomalies.isEmpty else {
            let all = anomalies.map { "\($0.anomaly.rawValue): \($0.what)" }
            throw Violation(description: all.joined(separator: "\n") + "\n\(state)")
        }
        another.isDone = true
        readers.removeLast()
        history.forget(reader: readers.count)
    }

    // MARK: Logs

    private func log(of partition: TopicPartition, on id: NodeID) throws -> PartitionLog? {
        guard let broker = node(id).broker else { return nil }
        let known = broker.partitions.all.first { $0.topic == partition }
        return try (known ?? broker.partitions.leading(partition.topic, partition.partition)).log
    }

    private func bytes(of partition: TopicPartition, on id: NodeID, from start: Offset? = nil) throws -> ByteBuffer {
        guard let log = try log(of: partition, on: id) else { return ByteBuffer() }
        var (all, offset) = (ByteBuffer(), start ?? log.logStartOffset)
        while offset < log.logEndOffset {
            let slice = try log.read(from: offset, maxBytes: 1 << 20, upperBound: log.logEndOffset)
            guard let last = try slice.batches().last else { break }
            all.writeImmutableBuffer(try slice.read())
            offset = last.header.nextOffset
        }
        return all
    }

    private func offsets(of partition: TopicPartition, on id: NodeID) throws -> String {
        var (batches, all) = (RecordBatchSequence(try bytes(of: partition, on: id)), [String]())
        while let batch = try batches.next() {
            all.append("\(batch.header.baseOffset)…\(batch.header.lastOffset) in \(batch.header.partitionLeaderEpoch)")
        }
        return all.joined(separator: ", ")
    }

    private func values(of partition: TopicPartition, on id: NodeID) throws -> [Int64] {
        try contents(of: partition, on: id).map { $0.value ?? -1 }
    }

    private func contents(of partition: TopicPartition, on id: NodeID) throws -> [(key: Int64?, value: Int64?)] {
        func number(_ buffer: ByteBuffer?) -> Int64? { buffer?.getInteger(at: buffer?.readerIndex ?? 0) }
        var batches = RecordBatchSequence(try bytes(of: partition, on: id))
        var all: [(key: Int64?, value: Int64?)] = []
        while let batch = try batches.next() {
            var records = batch.records
            while let record = try records.next() { all.append((number(record.key), number(record.value))) }
        }
        return all
    }
}
