import BrokerMetadata
import BrokerModel
import BrokerPrimitives
import BrokerRuntime
import BrokerTestKit
import BrokerTesting
import BrokerWire
import NIOCore

/// What clients do in a life.
extension Life {
    // MARK: Topics

    func create(_ slot: Int, _ partitions: Int, _ configs: [String: String]) async throws {
        guard topics[slot] == nil else { return }
        let name = "t\(slot)"
        let request = CreateTopicsRequest(topics: [
            .init(
                name: name, numPartitions: Int32(partitions), replicationFactor: 1,
                configs: configs.sorted { $0.key < $1.key }.map { .init(name: $0.key, value: $0.value) })
        ])
        uncertain[slot] = configs
        let result = try await ask(request, version: 7)?.topics.first
        if result?.errorCode != ErrorCode.none { try allowFailure(result?.errorCode, "create \(name)") }
        lookUp()
    }

    /// Finds out from the metadata what became of topics after changes that may have failed.
    func lookUp() {
        guard !storage.hasStopped, let metadata = broker?.metadata.image else { return }
        for (slot, configs) in uncertain {
            if let image = metadata.topics["t\(slot)"] {
                if topics[slot]?.id != image.id {
                    topics[slot] = .init(id: image.id, name: image.name, configs: configs, now: clock.now)
                }
                topics[slot]?.grow(to: image.partitions.count)
                for (name, value) in metadata.config(of: .init(.topic, image.name)) {
                    topics[slot]?.configure(name, value, isCertain: !isTroubled, now: clock.now)
                }
            } else {
                if let gone = topics[slot] { forget(gone) }
                topics[slot] = nil
            }
        }
        // What has failed now may be in the log all the same, and count after the next start.
        if !isTroubled { uncertain = [:] }
    }

    func forget(_ topic: LifeModel.Topic) {
        for index in topic.partitions.indices { producers["\(topic.name)-\(index)"] = nil }
    }

    func delete(_ slot: Int) async throws {
        guard let topic = topics[slot] else { return }
        uncertain[slot] = topic.configs
        let answer = try await ask(DeleteTopicsRequest(topics: [.init(name: topic.name)]), version: 6)?.responses.first
        if answer?.errorCode != ErrorCode.none { try allowFailure(answer?.errorCode, "delete \(topic.name)") }
        lookUp()
    }

    func configure(_ slot: Int, _ name: String, _ value: String) async throws {
        guard let topic = topics[slot] else { return }
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 2, resourceName: topic.name,
                configs: [.init(name: name, configOperation: 0, value: value)])
        ])
        let code = try await ask(request, version: 1)?.responses.first?.errorCode
        if code != ErrorCode.none { try allowFailure(code, "configure \(topic.name)") }
        topics[slot]?.configure(name, value, isCertain: code == ErrorCode.none, now: clock.now)
        if code != ErrorCode.none { uncertain[slot] = topic.configs }
    }

    func addPartition(_ slot: Int) async throws {
        guard let topic = topics[slot], topic.partitions.count < 3 else { return }
        let count = Int32(topic.partitions.count + 1)
        let request = CreatePartitionsRequest(topics: [.init(name: topic.name, count: count, assignments: nil)])
        uncertain[slot] = topic.configs
        let code = try await ask(request, version: 3)?.results.first?.errorCode
        if code != ErrorCode.none { try allowFailure(code, "add a partition to \(topic.name)") }
        lookUp()
    }

    // MARK: Records

    func produce(_ slot: Int, _ wanted: LifeStep.Records) async throws {
        guard let topic = topics[slot] else { return }
        let index = wanted.partition % topic.partitions.count
        let place = "\(topic.name)-\(index)"
        var producer = wanted.isIdempotent ? try await self.producer(of: place) : nil
        if wanted.isIdempotent && producer == nil { return }
        let pending = producer?.pending ?? []
        let sent = pending.isEmpty ? new(wanted) : pending
        for record in sent { topics[slot]?.partitions[index].unanswered[record.number] = record }
        topics[slot]?.restingSince = clock.now
        let answer = try await ask(
            ProduceRequest(
                acks: -1, timeoutMs: 1000,
                topicData: [
                    .init(
                        name: topic.name,
                        partitionData: [.init(index: Int32(index), records: .bytes(batch(sent, producer)))])
                ]), version: 12)?.responses.first?.partitionResponses.first
        if let answer, answer.errorCode == .none {
            topics[slot]?.acknowledged(sent, at: answer.baseOffset, in: index)
            producer?.sequence += Int32(sent.count)
            producer?.pending = []
        } else {
            let needsKey = topic.wasCompacted && sent.contains { $0.key == nil }
            // Some records are as old as may be, and time passes.
            let isTooOld = sent.contains { $0.timestamp < 0 }
            if !(needsKey && answer?.errorCode == .invalidRecord || isTooOld && answer?.errorCode == .invalidTimestamp)
            {
                try allowFailure(
                    answer?.errorCode, "produce to \(place)", isLossy: producer != nil && lostSequences.contains(place))
            }
            producer?.pending = sent
            // A new one begins anew; what this one was not answered for may be there or not.
            if Self.endsProducer.contains(answer?.errorCode) {
                producer = nil
            }
        }
        if wanted.isIdempotent { producers[place] = producer }
    }

    static let endsProducer: Set<ErrorCode?> = [
        .outOfOrderSequenceNumber, .unknownProducerId, .invalidRecord, .invalidTimestamp,
    ]

    func new(_ wanted: LifeStep.Records) -> [LifeModel.Sent] {
        let count = wanted.isLarge ? 1 : wanted.count
        return (1...count).map { number in
            nextNumber += 1
            let isTombstone = wanted.isTombstone && wanted.key != nil && number == count
            return .init(
                number: nextNumber, key: wanted.key.map { "k\($0)" },
                byteCount: isTombstone ? nil : wanted.isLarge ? 350_000 : 10, timestamp: clock.now - wanted.age)
        }
    }

    func producer(of place: String) async throws -> Producer? {
        if let known = producers[place] { return known }
        let answer = try await ask(InitProducerIdRequest(transactionalID: nil, transactionTimeoutMs: 1000), version: 4)
        guard let answer, answer.errorCode == .none else {
            try allowFailure(answer?.errorCode, "get a producer id")
            return nil
        }
        guard givenIDs.insert(answer.producerID).inserted else {
            throw Violation(description: "the producer id \(answer.producerID) was given out twice")
        }
        lostSequences.remove(place)
        return Producer(id: answer.producerID, epoch: answer.producerEpoch)
    }

    func batch(_ records: [LifeModel.Sent], _ producer: Producer?) -> ByteBuffer {
        var builder = RecordBatchBuilder(
            producerID: producer?.id ?? -1, producerEpoch: producer?.epoch ?? -1, baseSequence: producer?.sequence ?? -1
        )
        for record in records {
            builder.append(
                timestamp: record.timestamp, key: record.key.map { ByteBuffer(string: $0) },
                value: record.byteCount.map { ByteBuffer(repeating: 7, count: $0) },
                headers: [.init(key: "number", value: ByteBuffer(integer: record.number))])
        }
        return builder.build()
    }

    func deleteRecords(_ slot: Int, _ wanted: Int, _ percent: Int) async throws {
        guard let topic = topics[slot] else { return }
        let index = wanted % topic.partitions.count
        let offset = topic.partitions[index].end * Int64(percent) / 100
        topics[slot]?.partitions[index].mayBeDeletedBelow = max(topic.partitions[index].mayBeDeletedBelow, offset)
        let request = DeleteRecordsRequest(
            topics: [.init(name: topic.name, partitions: [.init(partitionIndex: Int32(index), offset: offset)])],
            timeoutMs: 1000)
        let answer = try await ask(request, version: 2)?.topics.first?.partitions.first
        switch answer?.errorCode {
        case ErrorCode.none:
            topics[slot]?.partitions[index].deletedBelow = max(topic.partitions[index].deletedBelow, offset)
        case .policyViolation where topic.configs["cleanup.policy"] == "compact": break
        default: try allowFailure(answer?.errorCode, "delete records of \(topic.name)-\(index)")
        }
    }

    // MARK: Groups

    func commit(_ slot: Int, _ wanted: Int) async throws {
        guard let topic = topics[slot] else { return }
        let index = wanted % topic.partitions.count
        let offset = topic.partitions[index].end
        topics[slot]?.partitions[index].mayBeCommitted.insert(offset)
        var request = OffsetCommitRequest(groupID: "group")
        request.topics = [
            .init(name: topic.name, partitions: [.init(partitionIndex: Int32(index), committedOffset: offset)])
        ]
        let code = try await askGroups(request, version: 8)?.topics.first?.partitions.first?.errorCode
        guard code == ErrorCode.none else {
            return try allowFailure(code, "commit an offset of \(topic.name)-\(index)")
        }
        topics[slot]?.partitions[index].committed = offset
        topics[slot]?.partitions[index].mayBeCommitted = []
        topics[slot]?.partitions[index].commitIsDurable = false
    }

    /// Asks what needs the group's coordinator, which must be found first, and may be loading.
    func askGroups<Request: WireRequest>(
        _ request: Request, version: Int16
    ) async throws -> Request.Response? {
        _ = try await ask(FindCoordinatorRequest(key: "group"), version: 3)
        await broker?.settle()
        return try await ask(request, version: version)
    }

    func verifyCommits(_ slot: Int) async throws {
        guard let topic = topics[slot], topic.partitions.contains(where: { $0.committed != nil }) else { return }
        var request = OffsetFetchRequest(groupID: "group")
        request.topics = [.init(name: topic.name, partitionIndexes: topic.partitions.indices.map { Int32($0) })]
        let response = try await askGroups(request, version: 7)
        guard let response, response.errorCode == .none else {
            throw Violation(description: "the group's offsets: \(response?.errorCode ?? .networkException)")
        }
        for found in response.topics.first?.partitions ?? [] {
            let index = Int(found.partitionIndex)
            let known = topic.partitions[index]
            let isLost = lostUnflushed.contains(topic.name) && !known.commitIsDurable
            guard found.errorCode == .none else {
                throw Violation(description: "the offset of \(topic.name)-\(index): \(found.errorCode)")
            }
            let isKnown =
                found.committedOffset == known.committed ?? -1 || known.mayBeCommitted.contains(found.committedOffset)
            guard isKnown || isLost else {
                throw Violation(
                    description:
                        "\(topic.name)-\(index): the group was at \(known.committed ?? -1), not \(found.committedOffset)"
                )
            }
            topics[slot]?.partitions[index].committed = found.committedOffset < 0 ? nil : found.committedOffset
            topics[slot]?.partitions[index].mayBeCommitted = []
        }
    }
}
