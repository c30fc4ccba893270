import BrokerCoordinators
import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire
import NIOCore
import NIOPosix
import Synchronization

/// Appends record batches to partitions.
///
/// Everything happens on the connection's event loop, from the frame to the answer, unless the topic wants its records
/// flushed to the disk first, has plug-ins look at them, or has chosen another storage than the broker's own, or the
/// records are much larger when they are decompressed.
struct ProduceHandler: APIHandler {
    /// So many bytes of a request are decompressed on the event loop: that takes it a millisecond or a few.
    private static let quickDecompressedByteCount = 2 << 20

    let partitions: ReplicaManager
    let metadata: MetadataCache
    let endpoints: Endpoints
    let gate: TransactionGate
    /// For requests that are not quick, when their transaction's coordinator has answered.
    let threads: any WorkThreads

    func actions(for request: ProduceRequest) -> [AuthorizableAction] {
        var actions: [AuthorizableAction] = []
        actions.reserveCapacity(request.topicData.count)
        for topic in request.topicData {
            let name = topic.topicID == .zero ? topic.name : metadata.image.topics[topic.topicID]?.name
            if let name { actions.append(.topic(.write, name)) }
        }
        if let id = request.transaction { actions.append(.transaction(.write, id)) }
        return actions
    }

    /// Most of a request are records, which are not looked at one by one.
    static var quickByteCount: Int { 4 << 20 }

    func isQuick(_ request: ProduceRequest) -> Bool {
        request.entryCount <= 500
    }

    func handle(_ request: ProduceRequest, _ call: Call<ProduceRequest>) {
        if partitions.handover.holds({ resume(request, call) }) {
            // Nothing overtakes it.
            if call.eventLoop.inEventLoop { call.holdNext() }
            return
        }
        let mayTransact = request.transaction.map { call.rights.allows(.transaction(.write, $0)) }
        if mayTransact == true, isGivenUp(request, call) { return call.close(.networkException) }
        var round = PartitionRound(Answers(request), room: Self.quickDecompressedByteCount)
        for (topicIndex, topic) in request.topicData.enumerated() {
            for (index, data) in topic.partitionData.enumerated() {
                round.ask(for: .init(topic: topicIndex, partition: index)) { () throws(PartitionError) in
                    if mayTransact == false { throw PartitionError(.transactionalIdAuthorizationFailed) }
                    return try work(data, topic, request, call)
                }
            }
        }
        // One that is mostly scraps would wait with many times its bytes.
        if !round.isComplete, request.entryCount > 100 + call.byteCount / RecordBatchHeader.byteCount { round.giveUp() }
        end(round, request, call)
    }

    private func resume(_ request: ProduceRequest, _ call: Call<ProduceRequest>) {
        let work: @Sendable () -> Void = { handle(request, call) }
        if call.byteCount <= Self.quickByteCount, isQuick(request) {
            call.eventLoop.execute(work)
        } else {
            call.runLarge(work)
        }
    }

    /// librdkafka numbers anew what it has given up in an abort: held up on its way, that would fit into its next transaction.
    private func isGivenUp(_ request: ProduceRequest, _ call: Call<ProduceRequest>) -> Bool {
        call.peer.isLibrdkafka && gate.isOvertaken(request.transaction ?? "", over: call.peer.id)
    }

    private func end(_ round: PartitionRound<Answers>, _ request: ProduceRequest, _ call: Call<ProduceRequest>) {
        if round.answers.failure == nil {
            call.peer.ageRefusals()
        } else {
            call.peer.noteRefusals(of: request, in: round.answers.response)
        }
        if round.isComplete { return finish(round.answers, request, call) }
        call.count(partitions: request.entryCount)
        // The next request would overtake batches that turn out to be unverified, and a fast producer would fill the lane.
        if call.eventLoop.inEventLoop { call.holdNext() }
        round.finish(partitions.timers, for: call) { answers in
            // What was given up on may never come to its partition, and the producer's next batch may wait there already.
            if answers.failure == .kafkaStorageError { call.peer.noteRefusals(of: request, in: answers.response) }
            finish(answers, request, call)
            if answers.unverified.isEmpty, !answers.unacknowledged.isEmpty, !call.hasProducerQuota { call.letNext() }
        }
    }

    private func work(
        _ data: ProduceRequest.PartitionProduceData, _ topic: ProduceRequest.TopicProduceData,
        _ request: ProduceRequest, _ call: Call<ProduceRequest>
    ) throws(PartitionError) -> (work: ProducedBatch, place: PartitionPlace) {
        let place = try place(of: data.index, topic, call)
        guard let acks = Acks(rawValue: request.acks) else { throw PartitionError(.invalidRequiredAcks) }
        // To wait in a partition's lane would take a hundred times its bytes.
        guard data.records?.buffer?.readableBytes ?? 0 >= RecordBatchHeader.byteCount else {
            throw BatchAdmission.refusal(ofScrap: data.records?.buffer)
        }
        let batch = ProducedBatch(
            data.records?.buffer, version: call.version, isTransactional: request.transaction != nil, acks: acks,
            sender: call)
        return (batch, place)
    }

    /// Asks the transaction's coordinator about the partitions that the producer writes to for the first time in it, and appends
    /// then (KIP-890).
    private func verify(
        _ answers: Answers, _ id: String, _ request: ProduceRequest, _ call: Call<ProduceRequest>
    ) {
        let asked = answers.unverified
        guard let producer = asked.first?.batch else { return }
        // In a lane the marker of its transaction may have passed it.
        if call.peer.hasLeft.load(ordering: .relaxed) || isGivenUp(request, call) {
            return call.close(.networkException)
        }
        call.count(partitions: request.entryCount)
        // What comes next may be the next batches of the same producer.
        if call.eventLoop.inEventLoop { call.holdNext() }
        let change = TransactionChange(
            transactionalID: id, producerID: producer.producerID, epoch: producer.epoch,
            partitions: Set(asked.map(\.batch.partition)), version: 2)
        gate.ask(change, adds: call.version >= 12, for: call) { verdict in
            let codes = asked.map { entry -> ErrorCode in
                // One client has one identity.
                let isSame = entry.batch.producerID == producer.producerID && entry.batch.epoch == producer.epoch
                return isSame ? verdict(entry.batch.partition) : .invalidProducerIdMapping
            }
            let work: @Sendable () -> Void = { append(answers, codes, request, call) }
            guard call.byteCount <= Self.quickByteCount, isQuick(request) else {
                return threads.run(for: call.owner, work)
            }
            // Hundreds of verdicts may come together, for which only the transactions' lane has time.
            if MultiThreadedEventLoopGroup.currentEventLoop == nil { work() } else { call.runUnlessCrowded(work) }
        }
    }

    /// - Parameter codes: what the coordinator has said to each batch that was unverified.
    private func append(
        _ answers: Answers, _ codes: [ErrorCode], _ request: ProduceRequest, _ call: Call<ProduceRequest>
    ) {
        var known = answers
        known.unverified = []
        var round = PartitionRound(known, room: Self.quickDecompressedByteCount)
        for (entry, code) in zip(answers.unverified, codes) {
            round.ask(for: entry.position) { () throws(PartitionError) in
                guard code == .none else {
                    throw PartitionError(
                        code.ofTransaction(knowsAbortable: call.version >= 11, raisesEpoch: call.version >= 12),
                        "The transaction's coordinator says \(code).")
                }
                let topic = request.topicData[entry.position.topic]
                var (work, place) = try work(topic.partitionData[entry.position.partition], topic, request, call)
                work.verification = entry.batch.verification
                return (work, place)
            }
        }
        end(round, request, call)
    }

    private func finish(_ answers: Answers, _ request: ProduceRequest, _ call: Call<ProduceRequest>) {
        if !answers.unverified.isEmpty, let id = request.transaction { return verify(answers, id, request, call) }
        guard request.acks != 0 else {
            // Without answers, the only way to tell of an error is to hang up.
            return answers.failure.map { call.close($0) } ?? call.respondNothing()
        }
        var response = answers.response
        if answers.failure != nil {
            for (topicIndex, topic) in request.topicData.enumerated() {
                for index in topic.partitionData.indices {
                    response.tellLeader(at: .init(topic: topicIndex, partition: index), partitions, endpoints, to: call)
                }
            }
        }
        guard answers.unacknowledged.isEmpty else { return wait(response, answers.unacknowledged, request, call) }
        call.respond(response)
    }

    /// Where the partition is, if it may be written to.
    private func place(
        of index: PartitionIndex, _ topic: ProduceRequest.TopicProduceData,
        _ call: Call<ProduceRequest>
    ) throws(PartitionError) -> PartitionPlace {
        let place: PartitionPlace
        do throws(PartitionError) {
            if call.version >= 13 {
                place = try partitions.place(of: topic.topicID, index)
            } else {
                place = try partitions.place(of: topic.name, index)
            }
        } catch {
            // Who has not the right does not learn which topics there are.
            let name = call.version >= 13 ? partitions.metadata.image.topics[topic.topicID]?.name : topic.name
            if let name { try call.rights.checkTopic(.write, name) }
            throw error
        }
        try call.rights.checkTopic(.write, place.topic.topic)
        return place
    }

    /// Answers once everything that was appended is acknowledged; what cannot be is answered with an error.
    private func wait(
        _ response: ProduceResponse, _ unacknowledged: [Answers.Appended], _ request: ProduceRequest,
        _ call: Call<ProduceRequest>
    ) {
        if call.hasProducerQuota, call.eventLoop.inEventLoop { call.holdNext() }
        call.count(partitions: request.entryCount)
        let gathering = Gathering(response, left: unacknowledged.count)
        let acks = Acks(rawValue: request.acks) ?? .all
        // The request keeps its room meanwhile, also if its client leaves.
        let patience = min(Int64(request.timeoutMs), 120_000)
        for (position, appended) in unacknowledged {
            appended.whenAcknowledged(by: acks, within: patience) {
                [partitions, endpoints] error in
                let done = gathering.settle { response in
                    if let error {
                        response.responses[position.topic].partitionResponses[position.partition].note(error)
                        response.tellLeader(at: position, partitions, endpoints, to: call)
                    }
                }
                guard let done else { return }
                // librdkafka looks for another leader when a connection ends, but not when it is told of a timeout.
                if error?.code == .requestTimedOut, partitions.standstill.isForsaken.load(ordering: .relaxed) {
                    return call.close(.requestTimedOut)
                }
                call.respond(done)
            }
        }
    }

    /// What is to be answered, as far as it is known.
    private struct Answers: PartitionAnswers {
        typealias Work = ProducedBatch
        typealias Appended = (position: RequestPosition, batch: AppendedBatch)

        var response: ProduceResponse
        /// What is appended and not as safe yet as the producer wants it.
        var unacknowledged: [Appended] = []
        var failure: ErrorCode?
        /// Of how many more records it is told what is wrong with them, beyond the first of each batch: that takes thirty
        /// times the room of a compressed record.
        private var problemsLeft = 10_000
        /// What begins a transaction in its partition.
        var unverified: [(position: RequestPosition, batch: PartitionError.UnverifiedBatch)] = []

        init(_ request: ProduceRequest) { response = request.response(with: .none) }

        mutating func note(_ result: Result<AppendedBatch, PartitionError>, at position: RequestPosition) {
            switch result {
            case .success(let appended):
                response.responses[position.topic].partitionResponses[position.partition].note(appended)
                if !appended.isAcknowledged { unacknowledged.append((position, appended)) }
            case .failure(let error):
                if let batch = error.unverified { return unverified.append((position, batch)) }
                failure = error.code
                response.responses[position.topic].partitionResponses[position.partition].note(
                    error, telling: max(1, problemsLeft))
                problemsLeft -= error.records.count
            }
        }
    }
}

extension ProduceResponse {
    /// Who leads a partition in this broker's place is told since version 10 (KIP-951).
    fileprivate mutating func tellLeader(
        at position: RequestPosition, _ partitions: ReplicaManager, _ endpoints: Endpoints,
        to call: Call<ProduceRequest>
    ) {
        let answer = responses[position.topic].partitionResponses[position.partition]
        guard answer.errorCode == .notLeaderOrFollower, call.version >= 10 else { return }
        let image = partitions.metadata.image
        let id: TopicID? =
            call.version >= 13 ? responses[position.topic].topicID : image.topics[responses[position.topic].name]?.id
        guard let id, let partition = image.topics.partition(answer.index, of: id),
            partition.leader != partitions.nodeID
        else { return }
        responses[position.topic].partitionResponses[position.partition].currentLeader = .init(
            leaderID: partition.leader, leaderEpoch: partition.leaderEpoch)
        guard !nodeEndpoints.contains(where: { $0.nodeID == partition.leader }),
            let broker = image.brokers[partition.leader], let address = endpoints.address(of: broker, for: call.peer)
        else { return }
        nodeEndpoints.append(.init(nodeID: broker.id, host: address.host, port: Int32(address.port), rack: broker.rack))
    }
}

extension ProduceResponse.PartitionProduceResponse {
    fileprivate mutating func note(_ appended: AppendedBatch) {
        baseOffset = appended.baseOffset
        logAppendTimeMs = appended.logAppendTime.milliseconds
        logStartOffset = appended.logStartOffset
    }

    fileprivate mutating func note(_ error: PartitionError, telling problemCount: Int = 1) {
        errorCode = error.code
        errorMessage = error.message
        baseOffset = -1
        logStartOffset = error.logStartOffset
        recordErrors = error.records.prefix(problemCount).map {
            .init(batchIndex: Int32($0.index), batchIndexErrorMessage: $0.message)
        }
    }
}

extension ProduceRequest {
    @inline(__always)
    package func response(with error: ErrorCode) -> ProduceResponse {
        ProduceResponse(
            responses: topicData.map { topic in
                .init(
                    name: topic.name, topicID: topic.topicID,
                    partitionResponses: topic.partitionData.map {
                        .init(index: $0.index, errorCode: error, baseOffset: -1)
                    })
            })
    }

    fileprivate var entryCount: Int { topicData.reduce(0) { $0 + max(1, $1.partitionData.count) } }

    /// Erlang's clients send an empty id for none.
    fileprivate var transaction: String? { transactionalID?.isEmpty == false ? transactionalID : nil }
}
