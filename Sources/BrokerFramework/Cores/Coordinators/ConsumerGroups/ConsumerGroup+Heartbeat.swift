internal import BrokerModel
internal import BrokerPluginAPI
internal import BrokerPrimitives
internal import BrokerWire

extension ConsumerGroup {
    /// Decides what a member's heartbeat brings about: it joins, changes what it subscribes to, or goes on towards what it is to have.
    ///
    /// - Parameters:
    ///   - maximumSize: how many members the group may have.
    ///   - pause: for how many milliseconds it may not share out its partitions.
    func heartbeat(
        _ heartbeat: ConsumerHeartbeat, assignors: GroupAssignors, maximumSize: Int, pause: Int64 = 0
    ) throws(KafkaError) -> ConsumerGroupDecision {
        let request = heartbeat.request
        var work = Work(group: self)
        let before = try work.member(of: heartbeat, maximumSize: min(maximumSize, GroupSettings.mostMembers(of: id)))
        let isNew = members[before.id] == nil
        if request.subscribedTopicNames != nil || request.subscribedTopicRegex != nil || !heartbeat.matchers.isEmpty {
            try checkNameCount(of: before, asking: request)
        }
        var member = before
        try member.take(request, from: heartbeat.client, assignors)
        member.classic = heartbeat.classic
        if member.pattern != before.pattern, patterns.count > Self.maximumPatternCount {
            throw KafkaError(
                .invalidRegularExpression,
                "The group subscribes to \(Self.maximumPatternCount) patterns already. Let its members share one.")
        }
        if isNew || member.metadata != before.metadata { work.note(metadataRecord(of: member)) }
        let hasChanged =
            isNew && members.isEmpty || member.topics != before.topics || member.pattern != before.pattern
            || member.assignor != before.assignor
        if hasChanged || checkedVersion != heartbeat.topics.version || !heartbeat.matchers.isEmpty {
            let hash = work.group.hash(of: heartbeat.topics)
            if hasChanged || hash != topicsHash { work.raiseEpoch(topicsHash: hash) }
        }
        if pause == 0, work.group.epoch > work.group.assignmentEpoch { work.share(heartbeat.topics, assignors) }
        let group = work.group
        let next = member.next(
            towards: group.targets[member.id] ?? [], epoch: group.assignmentEpoch, owned: heartbeat.owned
        ) { group.isFree($0, for: member.id) }
        var decision = ConsumerGroupDecision(records: work.records)
        if !work.records.isEmpty || !heartbeat.matchers.isEmpty { decision.byteCount = group.byteCount }
        if isNew || next.assignment != before.assignment {
            // Not applied to the group here: with a thousand members that costs a copy of it.
            decision.records.append(assignmentRecord(of: next))
        }
        decision.response.memberID = next.id
        decision.response.memberEpoch = next.epoch
        decision.response.heartbeatIntervalMs = heartbeat.interval
        // Who waits for what others still have, or for what is to be shared out, hears of it soon.
        if next.state == .unreleased {
            decision.response.heartbeatIntervalMs = min(heartbeat.interval, Self.shortInterval)
        }
        if group.epoch > group.assignmentEpoch {
            decision.response.heartbeatIntervalMs = min(heartbeat.interval, Int32(clamping: pause))
        }
        // librdkafka does not ask for all of it again when it has given up on an answer.
        let mayHaveMissedIt = unconfirmed.contains(next.id) && heartbeat.owned != next.partitions
        if request.memberEpoch == 0 || heartbeat.isFull || mayHaveMissedIt || next.partitions != before.partitions {
            decision.response.assignment = .init(
                topicPartitions: next.partitions.byTopic.map { .init(topicID: $0, partitions: $1) })
        }
        return decision
    }

    private static let shortInterval: Int32 = 300
    /// Each remembers all of its topics. The members of a group have one, or two while they are exchanged.
    private static let maximumPatternCount = 100
    /// All of them are looked at whenever the partitions are shared out.
    static let maximumNameCount = 1_000_000

    /// The records that a member leaves behind; a static one may come back soon and keeps what it has.
    func leave(_ request: ConsumerGroupHeartbeatRequest) throws(KafkaError) -> ConsumerGroupDecision {
        guard let member = request.instanceID.map({ self.member(of: $0) }) ?? members[request.memberID] else {
            throw KafkaError(.unknownMemberId, "The member \(request.memberID.excerpt) is not in the group.")
        }
        guard member.id == request.memberID else {
            throw KafkaError(.fencedInstanceId, "Another member has taken the place of this instance.")
        }
        let response = ConsumerGroupHeartbeatResponse(memberID: member.id, memberEpoch: request.memberEpoch)
        guard member.instanceID != nil, request.memberEpoch == ConsumerMember.awayEpoch else {
            return ConsumerGroupDecision(records: removal(of: [member.id]), response: response)
        }
        var away = member
        away.enter(ConsumerMember.awayEpoch)
        (away.revoked, away.state) = ([], .stable)
        return ConsumerGroupDecision(records: [assignmentRecord(of: away)], response: response)
    }

    /// The records that take members out of the group, and let it share out their partitions anew.
    func removal(of gone: [String]) -> [GroupCoordinatorRecord] {
        var work = Work(group: self)
        for id in gone where members[id] != nil { work.remove(id) }
        if !work.records.isEmpty { work.raiseEpoch(topicsHash: topicsHash) }
        return work.records
    }

    /// The records that end the group, of which nothing is left but its name.
    var tombstones: [GroupCoordinatorRecord] {
        var work = Work(group: self)
        for id in members.keys.sorted(byName: \.self) { work.remove(id) }
        return work.records + [
            .consumerGroupTargetAssignmentMetadata(.init(groupID: id), nil),
            .consumerGroupMetadata(.init(groupID: id), nil),
        ]
    }

    // MARK: Topics

    /// Throws if the members would subscribe to too many topics. Those who have nothing but a pattern share most of the work.
    private func checkNameCount(of member: ConsumerMember, asking request: ConsumerGroupHeartbeatRequest)
        throws(KafkaError)
    {
        func count(_ names: [String], _ pattern: String?) -> Int {
            let matching = pattern.flatMap { patterns[$0]?.names.count } ?? 0
            return names.isEmpty ? matching / 16 : matching + names.count
        }
        var sum = count(request.subscribedTopicNames ?? member.topics, request.subscribedTopicRegex ?? member.pattern)
        for matcher in patterns.values { sum += matcher.names.count }
        for other in members.values where other.id != member.id { sum += count(other.topics, other.pattern) }
        guard sum <= Self.maximumNameCount else {
            throw KafkaError(
                .groupMaxSizeReached,
                "Together the members would subscribe to more than \(Self.maximumNameCount) topics. "
                    + "Let all of them subscribe by one pattern, or split the group.")
        }
        // No record would hold it, which would only show after seconds of work. A topic that is found counts as a usual name does.
        let pattern = request.subscribedTopicRegex ?? member.pattern ?? ""
        let matching = (patterns[pattern]?.names.count ?? 0) / (subscriberCounts[pattern] ?? 1)
        guard request.nameByteCount + 80 * matching <= 8 << 20 else {
            throw KafkaError(.invalidRequest, "The member asks for too many topics. Share them among several groups.")
        }
    }

    /// The topics that a member subscribes to, as far as they are there.
    private func topics(of member: ConsumerMember, _ all: SubscribableTopics) -> [(id: TopicID, partitionCount: Int)] {
        let matching = member.pattern.flatMap { patterns[$0]?.names } ?? []
        return matching.union(member.topics).compactMap(all.find)
    }

    /// Another one when the topics of the group are not what they were.
    private func hash(of all: SubscribableTopics) -> Int64 {
        // Each is looked up once, however many subscribe to it: this is asked after every change of the metadata.
        let names = Set(topicCounts.keys)
        // Each pattern's apart: it may come to find a topic that was counted for others.
        let topics = ([names] + subscriberCounts.keys.sorted(byName: \.self).map { patterns[$0]?.names ?? [] }).map {
            $0.compactMap(all.find)
        }
        var hash: UInt64 = 0xcbf2_9ce4_8422_2325
        for (number, some) in topics.enumerated() {
            for (id, count) in some.sorted(by: { $0.id < $1.id }) {
                for part in [id.high, id.low, UInt64(count) + UInt64(number) << 32] {
                    hash = (hash ^ part) &* 0x0000_0100_0000_01b3
                }
            }
        }
        // In Kafka 0 stands for a hash that is not known.
        return topics.allSatisfy(\.isEmpty) ? 0 : Int64(bitPattern: hash | 1)
    }

    // MARK: Deciding

    /// A group that changes while it is decided what becomes of it, and the records of that.
    private struct Work {
        var group: ConsumerGroup
        var records: [GroupCoordinatorRecord] = []

        mutating func note(_ record: GroupCoordinatorRecord) {
            group.apply(record)
            records.append(record)
        }

        mutating func raiseEpoch(topicsHash: Int64) {
            // Only who means harm gets a group so far; it stays as it is then.
            let value = ConsumerGroupMetadataValue(epoch: min(group.epoch, .max - 1) + 1, metadataHash: topicsHash)
            note(.consumerGroupMetadata(.init(groupID: group.id), value))
        }

        mutating func remove(_ member: String) {
            note(.consumerGroupCurrentMemberAssignment(.init(groupID: group.id, memberID: member), nil))
            note(.consumerGroupTargetAssignmentMember(.init(groupID: group.id, memberID: member), nil))
            note(.consumerGroupMemberMetadata(.init(groupID: group.id, memberID: member), nil))
        }

        /// The member that a heartbeat is from: a known one, a new one, or one that takes a static member's place.
        mutating func member(of heartbeat: ConsumerHeartbeat, maximumSize: Int) throws(KafkaError) -> ConsumerMember {
            let (request, id) = (heartbeat.request, heartbeat.memberID)
            let joins = request.memberEpoch == 0
            if let instance = request.instanceID, let known = group.member(of: instance), known.id != id {
                guard joins else {
                    throw KafkaError(.fencedInstanceId, "Another member has taken the place of \(instance.excerpt).")
                }
                // What it was to have as itself would be left to nobody.
                guard group.members[id] == nil else {
                    throw KafkaError(.invalidRequest, "The member \(id.excerpt) cannot become another instance.")
                }
                // Where the older protocol is spoken, who comes back has not always left.
                guard known.isAway || known.classic != nil || heartbeat.classic != nil else {
                    throw KafkaError(
                        .unreleasedInstanceId, "\(instance.excerpt) is in the group already, and has not left it.")
                }
                return takePlace(of: known, id)
            }
            guard let known = group.members[id] else {
                guard joins else {
                    throw KafkaError(.unknownMemberId, "The member \(id.excerpt) is not in the group.")
                }
                guard group.members.count < maximumSize else {
                    throw KafkaError(
                        .groupMaxSizeReached, "The group has \(maximumSize) members, and may have no more.")
                }
                return ConsumerMember(id: id, instanceID: request.instanceID)
            }
            try known.check(request.memberEpoch, owned: heartbeat.owned)
            return known
        }

        private mutating func takePlace(of known: ConsumerMember, _ id: String) -> ConsumerMember {
            let target = group.targets[known.id] ?? []
            remove(known.id)
            var member = known
            member.id = id
            (member.epoch, member.previousEpoch, member.state) = (0, 0, .stable)
            note(group.metadataRecord(of: member))
            note(group.targetRecord(target, of: id))
            note(group.assignmentRecord(of: member))
            return member
        }

        /// Shares out the partitions among those who are there now.
        mutating func share(_ all: SubscribableTopics, _ assignors: GroupAssignors) {
            var counts: [TopicID: Int] = [:]
            // Members that subscribe alike have one set between them.
            var known: [[String?]: Set<TopicID>] = [:]
            let members = group.members.values.sorted(byName: \.id).map { member in
                let subscription = [member.pattern] + member.topics
                let topics =
                    known[subscription]
                    ?? Set(
                        group.topics(of: member, all).map { topic in
                            counts[topic.id] = topic.partitionCount
                            return topic.id
                        })
                known[subscription] = topics
                return GroupAssignmentMember(
                    id: member.id, instanceID: member.instanceID, rack: member.rack, topics: topics,
                    partitions: group.targets[member.id] ?? [])
            }
            let targets = assignors.assign(
                GroupAssignmentRequest(members: members, partitionCounts: counts), by: group.preferredAssignor)
            for member in members where targets[member.id] ?? [] != group.targets[member.id] ?? [] {
                note(group.targetRecord(targets[member.id] ?? [], of: member.id))
            }
            let value = ConsumerGroupTargetAssignmentMetadataValue(assignmentEpoch: group.epoch)
            note(.consumerGroupTargetAssignmentMetadata(.init(groupID: group.id), value))
        }
    }
}

extension ConsumerMember {
    /// Throws unless the client is where the group believes it to be.
    fileprivate func check(_ received: Int32, owned: Set<AssignablePartition>?) throws(KafkaError) {
        guard received != 0, received != epoch else { return }
        // The answer with the newer epoch may not have arrived.
        if received < epoch, received == previousEpoch, owned?.isSubset(of: partitions) == true { return }
        throw KafkaError(
            .fencedMemberEpoch,
            "The member is in epoch \(epoch), not \(received). It must give up its partitions and join again.")
    }

    /// Takes over what a heartbeat says of the member; what it does not mention stays as it was.
    fileprivate mutating func take(
        _ request: ConsumerGroupHeartbeatRequest, from client: GroupClient, _ assignors: GroupAssignors
    ) throws(KafkaError) {
        if let name = request.serverAssignor, !assignors.names.contains(name) {
            throw KafkaError(
                .unsupportedAssignor,
                "There is no assignor \(name.excerpt). This broker has \(assignors.names.joined(separator: ", ")).")
        }
        // Who joins says all, whoever was in its place before.
        if request.memberEpoch == 0 { (rack, topics, pattern, assignor) = (nil, [], nil, nil) }
        rack = request.rackID ?? rack
        topics = request.subscribedTopicNames.map(Self.topics(among:)) ?? topics
        pattern = request.subscribedTopicRegex.map { $0.isEmpty ? nil : $0 } ?? pattern
        assignor = request.serverAssignor ?? assignor
        if request.rebalanceTimeoutMs != -1 { rebalanceTimeout = request.rebalanceTimeoutMs }
        (clientID, clientHost) = (client.id, client.host)
    }
}
