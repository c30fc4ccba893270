internal import BrokerModel
internal import BrokerPrimitives
internal import BrokerWire
internal import NIOCore

extension Consumer {
    /// What a fetch asked for, to meet the answer.
    struct Asked: Sendable {
        let partition: TopicPartition
        /// Of the topic that the position is in.
        let topicID: TopicID
        /// The metadata's, which is another if the topic was made anew, or its broker lags behind.
        let toldID: TopicID
        let offset: Offset
        let lastEpoch: LeaderEpoch
        let generation: Int
    }

    /// Starts what has to be done: finding positions, learning leaders, fetching.
    func startFetches() {
        let now = now
        if let missing = partitions.filter({ $0.value.position == .missing && $0.value.isReadable }).keys.min() {
            failure = ClientError(
                .offsetOutOfRange, "\(missing) has no position, and there is no reset policy; seek to one")
            wake()
        }
        var lost: [TopicPartition: Int] = [:]
        var left: [TopicPartition: Int] = [:]
        var wanted: [TopicPartition: Int] = [:]
        for (partition, reading) in partitions where reading.isReadable && !reading.isFetching {
            guard reading.notBefore <= now else { continue }
            switch reading.position {
            case .unresolved: lost[partition] = reading.generation
            case .committed, .undecided: left[partition] = reading.generation
            case .offset where reading.fetched == nil: wanted[partition] = reading.generation
            case .offset, .missing, .replaced: break
            }
        }
        if !lost.isEmpty { resolve(lost) }
        if !left.isEmpty {
            mark(left)
            Task { [left] in await self.restore(left) }
        }
        // A fetch for the others alone would wait at the broker, and a partition that has more behind it.
        guard !wanted.isEmpty, !partitions.values.contains(where: { $0.isReadable && $0.fetched != nil }) else {
            return
        }
        mark(wanted)
        Task { [wanted] in await self.fetch(wanted) }
    }

    private func mark(_ begun: [TopicPartition: Int]) {
        for partition in begun.keys {
            partitions[partition]?.isFetching = true
            partitions[partition]?.fetchBegan = now
        }
    }

    /// What was asked is answered, unless it was given up in the meantime.
    func end(_ begun: [TopicPartition: Int]) {
        for (partition, generation) in begun where partitions[partition]?.generation == generation {
            partitions[partition]?.isFetching = false
        }
    }

    // MARK: Positions

    /// Begins topics that were made anew, where the reset policy says.
    func leaveReplacedTopics() {
        for (partition, reading) in partitions {
            guard case .replaced(let id) = reading.position else { continue }
            partitions[partition]?.formerTopicID = reading.topicID
            partitions[partition]?.topicID = id == .zero ? nil : id
            partitions[partition]?.committed = nil
            partitions[partition]?.go(to: resetPosition, generation: nextGeneration())
        }
    }

    private func resolve(_ lost: [TopicPartition: Int]) {
        var specs: [TopicPartition: OffsetSpec] = [:]
        for partition in lost.keys {
            guard case .unresolved(let seek) = partitions[partition]?.position else { continue }
            specs[partition] =
                switch seek {
                case .beginning: .earliest
                case .end, .offset: .latest
                case .timestamp(let time): .timestamp(time)
                }
        }
        mark(lost)
        Task { [specs, cluster, mayCreate, isolation = configuration.isolation] in
            let answers = await cluster.askLeadersOnce(of: Array(specs.keys), mayCreate: mayCreate) {
                @Sendable leader, partitions async throws(ClientError) -> PartitionAnswers<ListedOffset> in
                // Where no record is that young it goes on at the end, and not at a later one.
                let ends = specs.mapValues { $0 == .earliest ? $0 : OffsetSpec.latest }
                let bounds = try await cluster.offsets(of: partitions, at: ends, isolation, from: leader)
                let timed = partitions.filter { specs[$0] != ends[$0] }
                if timed.isEmpty { return bounds }
                let found = try await cluster.offsets(of: timed, at: specs, isolation, from: leader)
                return bounds.merging(found) { end, young in
                    young.flatMap { $0.offset == nil ? end : young }
                }
            }
            for (partition, generation) in lost where partitions[partition]?.generation == generation {
                guard let answer = answers[partition] else { continue }
                switch answer {
                case .success(let found):
                    partitions[partition]?.position = .offset(found.offset ?? 0)
                    partitions[partition]?.failures = nil
                case .failure(let error): failed([partition: generation], error)
                }
            }
            end(lost)
            wake()
        }
    }

    // MARK: Fetching

    /// Sends one fetch to each broker that some of the partitions are read from and that has none to answer yet.
    private func fetch(_ wanted: [TopicPartition: Int]) async {
        var rest = wanted
        do throws(ClientError) {
            if !topicsToRefresh.isEmpty {
                // One that was given up and deleted since would be made anew.
                let names = exchange(&topicsToRefresh, with: []).intersection(partitions.keys.map(\.topic)).sorted()
                if !names.isEmpty { try await cluster.fetchMetadata(names, mayCreate: mayCreate) }
            }
            for topic in Set(wanted.keys.map(\.topic)).sorted() where await cluster.cached(topic) == nil {
                try await cluster.fetchMetadata([topic], mayCreate: mayCreate)
            }
        } catch {
            failed(wanted, error)
            return end(wanted)
        }
        let metadata = await cluster.metadata
        var groups: [NodeID: [Asked]] = [:]
        // An answer may have room for the first ones alone.
        let turns = wanted.map { (turn: partitions[$0]?.turn ?? 0, partition: $0, generation: $1) }
        for (_, partition, generation) in turns.sorted(by: <) {
            let name = partition.topic
            guard let topic = metadata.topics[name], let leader = topic[partition.partition]?.leader else {
                // What a broker says of one topic does not hold up the others.
                let refusal: ClientError? = metadata.errors[name].map { ClientError.server($0, "topic '\(name)'") }
                failed([partition: generation], refusal ?? ClientError.server(.leaderNotAvailable, "\(partition)"))
                continue
            }
            guard let reading = partitions[partition], reading.generation == generation,
                case .offset(let offset) = reading.position
            else { continue }
            let source =
                reading.nearest.flatMap { nearest in
                    nearest.until > now && metadata.brokers[nearest.node] != nil ? nearest.node : nil
                } ?? leader
            // Another fetch is under way there; its end brings this one's turn.
            guard !fetching.contains(source) else { continue }
            groups[source, default: []].append(
                Asked(
                    partition: partition, topicID: reading.topicID ?? topic.id, toldID: topic.id, offset: offset,
                    lastEpoch: reading.lastEpoch, generation: generation))
        }
        for (source, asked) in groups.sorted(by: { $0.key < $1.key }) {
            fetching.insert(source)
            for item in asked { rest[item.partition] = nil }
            Task { await self.fetch(asked, from: source) }
        }
        end(rest)
    }

    private func fetch(_ asked: [Asked], from source: NodeID) async {
        let begun = Dictionary(uniqueKeysWithValues: asked.map { ($0.partition, $0.generation) })
        do throws(ClientError) {
            let connection = try await cluster.connection(to: source, on: lane)
            // From version 13 on topics are named by id only.
            let newest: Int16 = asked.contains { $0.topicID == .zero } ? 12 : 18
            let version = try connection.version(of: FetchRequest.self, within: 4...newest)
            let timeout = cluster.configuration.requestTimeoutMilliseconds.later(
                by: Int64(configuration.maximumFetchWaitMilliseconds))
            let response = try await connection.send(
                request(asked, version: version), within: version...version, timeoutMilliseconds: timeout)
            try response.errorCode.check("fetch from broker \(source)")
            let errors = response.responses.lazy.flatMap(\.partitions).map(\.errorCode)
            if errors.contains(.unknownTopicId), asked.contains(where: goesBack) { await cluster.suspect(source) }
            let served = errors.contains(.offsetOutOfRange) ? try await stillServed(asked, by: source) : asked
            take(response, served, isByID: version >= 13)
        } catch {
            // Other connections to a machine that has fallen silent still look open, and all partitions wait for metadata.
            if error.server == nil, error.code != .closed { await cluster.suspect(source) }
            failed(begun, error)
        }
        fetching.remove(source)
        end(begun)
        // Nobody is served by fetching on for a consumer that is not used any more.
        if isAwaited { startFetches() }
        wake()
    }

    /// Those that other brokers, too, would have read from there. A leader that is cut off from them does not know of its successor,
    /// and takes a position among that one's records for one outside of the log.
    private func stillServed(_ asked: [Asked], by source: NodeID) async throws(ClientError) -> [Asked] {
        guard await cluster.metadata.brokers.count > 1 else { return asked }
        await cluster.suspect(source)
        try await cluster.fetchMetadata(Set(asked.map(\.partition.topic)).sorted(), mayCreate: false)
        let topics = await cluster.metadata.topics
        return asked.filter { item in
            partitions[item.partition]?.nearest != nil
                || topics[item.partition.topic]?[item.partition.partition]?.leader == source
        }
    }

    /// Whether the metadata names the topic that was left for this one. Others are asked then, a few times: ids have no order.
    private func goesBack(_ item: Asked) -> Bool {
        partitions[item.partition].map { $0.formerTopicID == item.toldID && $0.failures?.count ?? 0 < 5 } ?? false
    }

    private func request(_ asked: [Asked], version: Int16) -> FetchRequest {
        var topics: [FetchRequest.FetchTopic] = []
        for item in asked {
            let partition = FetchRequest.FetchPartition(
                partition: item.partition.partition, currentLeaderEpoch: -1, fetchOffset: item.offset,
                lastFetchedEpoch: version >= 12 ? item.lastEpoch : -1,
                partitionMaxBytes: configuration.maximumPartitionFetchByteCount)
            if topics.last?.topic != item.partition.topic || topics.last?.topicID != item.topicID {
                topics.append(.init(topic: item.partition.topic, topicID: item.topicID, partitions: []))
            }
            topics[topics.count - 1].partitions.append(partition)
        }
        return FetchRequest(
            maxWaitMs: configuration.maximumFetchWaitMilliseconds, minBytes: configuration.minimumFetchByteCount,
            maxBytes: configuration.maximumFetchByteCount, isolationLevel: configuration.isolation.rawValue,
            sessionID: 0, sessionEpoch: -1, topics: topics, rackID: configuration.rack ?? "")
    }

    // MARK: Answers

    private func take(_ response: FetchResponse, _ asked: [Asked], isByID: Bool) {
        let items = Dictionary(asked.map { ($0.partition, $0) }) { $1 }
        let names = Dictionary(asked.map { ($0.topicID, $0.partition.topic) }) { $1 }
        for topic in response.responses {
            guard let name = isByID ? names[topic.topicID] : topic.topic else { continue }
            for answer in topic.partitions {
                let partition = TopicPartition(topic: name, partition: answer.partitionIndex)
                // A partition that was sought or given up in the meantime has no use for this.
                guard let item = items[partition], partitions[partition]?.generation == item.generation else {
                    continue
                }
                take(answer, item)
            }
        }
    }

    private func take(_ answer: FetchResponse.PartitionData, _ item: Asked) {
        let partition = item.partition
        let isCut = answer.divergingEpoch.endOffset >= 0
        if answer.errorCode != .none || isCut, partitions[partition]?.nearest != nil {
            // The leader knows better, also where the log begins and ends.
            partitions[partition]?.nearest = nil
            partitions[partition]?.notBefore = now.later(by: cluster.configuration.retryBackoffMilliseconds)
            return
        }
        switch answer.errorCode {
        case .none where !isCut:
            partitions[partition]?.failures = nil
            if item.topicID != .zero { partitions[partition]?.topicID = item.topicID }
            partitions[partition]?.highWatermark = answer.highWatermark
            if answer.preferredReadReplica >= 0 {
                let age = cluster.configuration.metadataMaximumAgeMilliseconds
                partitions[partition]?.nearest = (answer.preferredReadReplica, now.later(by: age))
                return
            }
            guard let bytes = answer.records?.buffer, bytes.readableBytes > 0 else { return }
            let turn = nextGeneration()
            partitions[partition]?.turn = turn
            let hidden = configuration.isolation == .readCommitted ? answer.abortedTransactions : nil
            let aborted = AbortedTransactions((hidden ?? []).map { ($0.producerID, $0.firstOffset) })
            partitions[partition]?.fetched = FetchedRecords(
                partition: partition, position: item.offset, bytes: bytes, aborted: aborted)
        case .none where resetPosition != .missing || answer.divergingEpoch.endOffset >= item.offset:
            // Other records have taken the place of some that were read, or the cleaner has left none of that epoch.
            let offset = min(item.offset, answer.divergingEpoch.endOffset)
            partitions[partition]?.seek(.offset(offset), generation: nextGeneration())
        case .unknownTopicId where item.toldID != item.topicID && !goesBack(item):
            partitions[partition]?.position = .replaced(by: item.toldID)
        case .offsetOutOfRange where item.lastEpoch >= 0:
            // It may be only the epoch that the broker does not know.
            partitions[partition]?.lastEpoch = -1
        case .none, .offsetOutOfRange:
            guard resetPosition != .missing else {
                failure = ClientError(
                    .offsetOutOfRange, "\(partition): offset \(item.offset) is outside of the log",
                    server: .offsetOutOfRange)
                partitions[partition]?.notBefore = now.later(by: cluster.configuration.retryBackoffMilliseconds)
                return
            }
            partitions[partition]?.go(to: resetPosition, generation: nextGeneration())
        case let error:
            failed([partition: item.generation], .server(error, "fetch of \(partition)"))
        }
    }

    /// Notes a failure: partitions wait a little and learn their leaders anew, or the one who polls gets to know.
    ///
    /// - Parameter begun: with their generations then. One that was sought or given up since has not failed.
    func failed(_ begun: [TopicPartition: Int], _ error: ClientError) {
        for (partition, generation) in begun {
            guard var reading = partitions[partition], reading.generation == generation else { continue }
            reading.nearest = nil
            reading.failures.add(error, begun: reading.fetchBegan)
            let wait = cluster.configuration.retryBackoff.wait(
                afterFailures: reading.failures?.count ?? 1, random: random())
            reading.notBefore = now.later(by: wait)
            partitions[partition] = reading
            topicsToRefresh.insert(partition.topic)
            if !error.isRetriable { failure = error }
        }
        wake()
    }
}
