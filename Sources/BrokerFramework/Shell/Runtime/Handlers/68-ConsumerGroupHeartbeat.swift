import BrokerCoordinators
import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import BrokerWorld
import NIOCore

/// Keeps a member in its group, and tells it which partitions it has (KIP-848).
struct ConsumerGroupHeartbeatHandler: APIHandler {
    private let groups: GroupCoordinator
    private let metadata: MetadataCache
    private let config: BrokerConfig
    private let isServed: Bool
    /// Searches take turns on one thread, and those that turn out costly on another: nobody else waits for them.
    private let searches: (usual: SharedLane, costly: SharedLane)
    /// What one heartbeat finds for its group's patterns serves all that wait behind it.
    private let refreshing = TurnsByName()
    /// By owner, the bytes of what was found for heartbeats that are not answered yet.
    private let unanswered = InFlightBudget(limit: 256 << 20)
    private let world: World
    private static let busy = KafkaError(.coordinatorLoadInProgress, "Patterns are being looked up; try again.")

    init(_ basis: BrokerBasis, _ data: BrokerData) {
        (groups, metadata, config, world) = (data.groups, data.metadata, basis.config, basis.world)
        isServed = basis.config.list("group.coordinator.rebalance.protocols").contains("consumer")
        searches = (SharedLane(basis.threads.side), SharedLane(basis.threads.side))
    }

    func actions(for request: ConsumerGroupHeartbeatRequest) -> [AuthorizableAction] {
        [.group(.read, request.groupID)] + (request.subscribedTopicNames ?? []).map { .topic(.describe, $0) }
    }

    func isQuick(_ request: ConsumerGroupHeartbeatRequest) -> Bool {
        request.subscribedTopicRegex == nil && (request.subscribedTopicNames?.count ?? 0) <= 100
    }

    func handle(_ request: ConsumerGroupHeartbeatRequest, _ call: Call<ConsumerGroupHeartbeatRequest>) {
        do throws(KafkaError) {
            try call.rights.check(.group(.read, request.groupID))
            if let problem = request.problem(version: call.version) { throw KafkaError(.invalidRequest, problem) }
            let image = metadata.image
            guard isServed, image.features["group.version"] ?? 0 > 0 else {
                throw KafkaError(
                    .unsupportedVersion,
                    "The consumer protocol of groups is off: by group.version=0, or group.coordinator.rebalance.protocols."
                )
            }
            if let hidden = request.subscribedTopicNames?.first(where: { !call.rights.allows(.topic(.describe, $0)) }) {
                throw KafkaError(.topicAuthorizationFailed, "Not authorized to read \(hidden.excerpt).")
            }
            var heartbeat = ConsumerHeartbeat(
                request: request,
                client: GroupClient(id: call.context.clientID ?? "", address: call.context.host),
                // Each step looks anew: what waits would keep an image of its own.
                topics: .none,
                newID: world.randomID().description,
                sessionTimeout: setting("group.consumer.session.timeout.ms", of: request.groupID, image),
                interval: Int32(clamping: setting("group.consumer.heartbeat.interval.ms", of: request.groupID, image)))
            heartbeat.assignmentInterval = setting("group.consumer.assignment.interval.ms", of: request.groupID, image)
            if request.memberEpoch == 0 {
                // librdkafka may leave these out when it joins again quickly, and a refusal is its end.
                heartbeat.request.topicPartitions = []
                if request.rebalanceTimeoutMs == -1 { heartbeat.request.rebalanceTimeoutMs = 300_000 }
            }
            // Not kept while it waits: it can take a thousand times the room of its text.
            _ = try Self.matcher(for: request.subscribedTopicRegex)
            // Each may begin a search, which keeps the names of all topics.
            if call.eventLoop.inEventLoop { call.holdNext() }
            findTopics(for: heartbeat, call)
        } catch { call.respond(ConsumerGroupHeartbeatResponse(error)) }
    }

    /// Finds what the group's patterns and a new one stand for, where that is not known, and goes on.
    private func findTopics(
        for heartbeat: ConsumerHeartbeat, _ call: Call<ConsumerGroupHeartbeatRequest>, in turn: TurnsByName.Turn? = nil
    ) {
        let group = heartbeat.request.groupID
        groups.inTurn(of: group, answering: call) {
            do throws(KafkaError) {
                let asked = heartbeat.request.subscribedTopicRegex ?? ""
                let (outdated, pattern, now) = try groups.ask(group) { shard, now in
                    let new = shard.hasPattern(asked, in: group) ? "" : asked
                    return (shard.outdatedPatterns(of: group, .init(metadata.image), at: now), new, now.monotonic)
                }
                // Who leaves is never refused, so nothing would bound what is found for it.
                guard heartbeat.request.memberEpoch >= 0, !outdated.isEmpty || !pattern.isEmpty else {
                    return submit(heartbeat, call)
                }
                guard let turn else {
                    if refreshing.wait(for: group, mostWaiting: 1_000, { findTopics(for: heartbeat, call, in: $0) }) {
                        return
                    }
                    throw Self.busy
                }
                // One for each group. Where all look at once, their members give up before any search has ended.
                let isKept = !outdated.isEmpty && heartbeat.request.memberEpoch > 0
                inTurn(of: searches.usual, for: call, isKept: isKept) {
                    let image = metadata.image
                    let matchers = outdated + [try? Self.matcher(for: pattern)].compactMap(\.self)
                    let names = candidates(for: matchers, image).filter { !TopicName.isInternal($0) }
                    let rights = call.rights { names.map { .topic(.describe, $0) } }
                    let visible = names.filter { rights.allows(.topic(.describe, $0)) }
                    let search = TopicSearch(matchers, among: visible, version: image.offset, at: now)
                    goOn(with: search, for: call, isKept: isKept) { found in
                        var informed = heartbeat
                        informed.matchers = found.matchers
                        let credit = InFlightBudget.Credit(found.byteCount, of: call.owner, in: unanswered)
                        // The group has a new pattern only when that is written down.
                        let kept = pattern.isEmpty ? nil : turn
                        withExtendedLifetime(turn) {
                            submit(informed, call, isKept: isKept) { withExtendedLifetime((kept, credit)) {} }
                        }
                    }
                }
            } catch { call.respond(ConsumerGroupHeartbeatResponse(error)) }
        }
    }

    /// The topics that patterns may stand for now. As a rule few are new, and every group with a pattern comes to look.
    private func candidates(for matchers: [TopicMatcher], _ image: MetadataImage) -> [String] {
        guard let made = metadata.topicsMade(after: matchers.map(\.version).min() ?? -1) else {
            return image.topics.all.map(\.name)
        }
        return matchers.reduce(into: Set(made)) { $0.formUnion($1.names) }.filter { image.topics[$0] != nil }
    }

    /// - Parameter isKept: whether it is done even if the client has left.
    private func inTurn(
        of lane: SharedLane, for call: Call<ConsumerGroupHeartbeatRequest>, isKept: Bool,
        _ work: @escaping @Sendable () -> Void
    ) {
        let paid: @Sendable () -> Void = { call.pay(for: work) }
        lane.inTurn(for: call.owner, isKept ? paid : call.unlessAbandoned(paid))
    }

    /// Behind whoever waits by now.
    private func goOn(
        with search: TopicSearch, for call: Call<ConsumerGroupHeartbeatRequest>, isKept: Bool,
        then: @escaping @Sendable (TopicSearch) -> Void
    ) {
        let waitingCount = searches.usual.count(of: call.owner) + searches.costly.count(of: call.owner)
        guard waitingCount * search.byteCount + unanswered.credit(of: call.owner) < unanswered.limit else {
            return call.respond(ConsumerGroupHeartbeatResponse(Self.busy))
        }
        inTurn(of: search.isCostly ? searches.costly : searches.usual, for: call, isKept: isKept) {
            var search = search
            if search.advance() {
                then(search)
            } else {
                goOn(with: search, for: call, isKept: isKept, then: then)
            }
        }
    }

    private func submit(
        _ heartbeat: ConsumerHeartbeat, _ call: Call<ConsumerGroupHeartbeatRequest>, isKept: Bool = false,
        whenAnswered: @escaping @Sendable () -> Void = {}
    ) {
        groups.submit(heartbeat.request.groupID, for: call, isKept: isKept) { shard, token, now in
            var heartbeat = heartbeat
            heartbeat.topics = SubscribableTopics(metadata.image)
            shard.heartbeat(heartbeat, token, at: now)
        } answer: { reply in
            whenAnswered()
            if case .heartbeat(let response) = reply { call.respond(response) }
        } refusal: {
            whenAnswered()
            call.respond(ConsumerGroupHeartbeatResponse($0))
        }
    }

    private static func matcher(for pattern: String?) throws(KafkaError) -> TopicMatcher? {
        guard let pattern, !pattern.isEmpty else { return nil }
        return try TopicMatcher(pattern)
    }

    /// What the group is configured with itself, or the broker for all.
    private func setting(_ name: String, of group: String, _ image: MetadataImage) -> Int64 {
        image.config(of: ConfigResource(.group, group))[String(name.dropFirst("group.".count))].flatMap { Int64($0) }
            ?? config.long(name)
    }
}

extension SubscribableTopics {
    init(_ image: MetadataImage) {
        self.init(version: image.offset) { name in image.topics[name].map { ($0.id, $0.partitions.count) } }
    }
}

extension ConsumerGroupHeartbeatRequest {
    /// What is wrong with a request, whatever the group; nil if nothing is.
    fileprivate func problem(version: Int16) -> String? {
        if groupID.isEmpty { return "GroupId can't be empty." }
        if instanceID?.isEmpty == true { return "InstanceId can't be empty." }
        if rackID?.isEmpty == true { return "RackId can't be empty." }
        if serverAssignor?.isEmpty == true { return "ServerAssignor can't be empty." }
        // Since version 1 members name themselves, so that they can leave before they have heard an answer.
        if memberID.isEmpty, version >= 1 || memberEpoch != 0 { return "MemberId can't be empty." }
        if memberEpoch < -2 { return "MemberEpoch is invalid." }
        if memberEpoch == -2, instanceID == nil { return "InstanceId can't be null." }
        if subscribedTopicRegex?.isASCII == false { return "A pattern must be ASCII, as the names of topics are." }
        guard memberEpoch == 0 else { return nil }
        // As for JoinGroup.
        if groupID.isSlowToHash { return "A GroupId that is not ASCII must be shorter." }
        if !memberID.isASCII { return "MemberId must be ASCII, as a UUID is." }
        if instanceID?.isFitForInstance == false { return "InstanceId must be composed (NFC), in 512 bytes." }
        if topicPartitions?.isEmpty == false { return "TopicPartitions must be empty when (re-)joining." }
        return subscribedTopicNames == nil && subscribedTopicRegex == nil
            ? "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining." : nil
    }
}
