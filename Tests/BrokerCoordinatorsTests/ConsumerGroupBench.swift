import BrokerCoordinators
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Topics of a cluster that can be changed meanwhile.
final class BenchTopics: @unchecked Sendable {
    // Used on the test's thread alone.
    private var counts: [String: Int]
    private var version: Int64 = 1

    init(_ counts: [String: Int]) { self.counts = counts }

    static func id(of name: String) -> TopicID {
        TopicID(high: 7, low: name.utf8.reduce(1) { $0 &* 31 &+ UInt64($1) })
    }

    subscript(name: String) -> Int? {
        get { counts[name] }
        set {
            counts[name] = newValue
            version += 1
        }
    }

    var now: SubscribableTopics {
        let counts = counts
        return SubscribableTopics(version: version) { name in counts[name].map { (Self.id(of: name), $0) } }
    }

    var names: [String] { counts.keys.sorted() }

    var partitions: Set<AssignablePartition> {
        Set(
            counts.flatMap { name, count in
                (0..<count).map { AssignablePartition(topicID: Self.id(of: name), partition: PartitionIndex($0)) }
            })
    }
}

/// A consumer of the newer protocol as it sees itself.
struct BenchConsumer {
    var id: String
    var instance: String?
    var topics: [String]? = ["t"]
    var pattern: String?
    var assignor: String?
    var epoch: Int32 = 0
    var owned: Set<AssignablePartition> = []
    var call: CallToken?
    /// When it is to show itself again, in milliseconds.
    var interval: Int32 = 0
    /// What the last heartbeat was refused with.
    var refusal: ErrorCode?
    var hasToldAll = false

    /// The request to send next; the first one tells everything.
    mutating func request() -> ConsumerGroupHeartbeatRequest {
        var request = ConsumerGroupHeartbeatRequest(
            groupID: "g", memberID: id, memberEpoch: epoch, instanceID: instance)
        if epoch == 0 || !hasToldAll {
            request.rebalanceTimeoutMs = 5_000
            request.subscribedTopicNames = topics
            request.subscribedTopicRegex = pattern
            request.serverAssignor = assignor
            hasToldAll = true
        }
        request.topicPartitions = owned.byTopic.map { .init(topicID: $0, partitions: $1) }
        return request
    }

    mutating func hear(_ response: ConsumerGroupHeartbeatResponse) {
        call = nil
        refusal = response.errorCode == .none ? nil : response.errorCode
        guard response.errorCode == .none else {
            // It gives up everything and begins anew.
            if response.errorCode != .unreleasedInstanceId { (epoch, owned, hasToldAll) = (0, [], false) }
            return
        }
        epoch = response.memberEpoch
        interval = response.heartbeatIntervalMs
        if let assignment = response.assignment {
            owned = Set(byTopic: assignment.topicPartitions.map { ($0.topicID, $0.partitions) })
        }
    }
}

extension GroupBench {
    /// Sends a heartbeat; the answer is there if nothing holds the write.
    func heartbeat(_ consumer: inout BenchConsumer, _ topics: BenchTopics) {
        let call = call()
        let (request, names, topics) = (consumer.request(), topics.names, topics.now)
        let matcher = request.subscribedTopicRegex.flatMap { try? TopicMatcher($0) }
        var heartbeat = ConsumerHeartbeat(
            request: request, client: GroupClient(id: "c", address: "192.0.2.1"), topics: topics, newID: "new",
            sessionTimeout: 45_000, interval: 5_000)
        heartbeat.assignmentInterval = 1_000
        heartbeat.matchers = TopicSearch(
            shard.outdatedPatterns(of: "g", topics, at: now) + [matcher].compactMap(\.self), among: names,
            version: topics.version, at: now.monotonic
        ).finished()
        shard.heartbeat(heartbeat, call, at: now)
        settle()
        consumer.call = call
        hear(&consumer)
    }

    func hear(_ consumer: inout BenchConsumer) {
        guard let call = consumer.call, case .heartbeat(let response) = replies[call] else { return }
        consumer.hear(response)
    }

    func leave(_ consumer: BenchConsumer, forGood: Bool = true, topics: BenchTopics = BenchTopics([:])) {
        let request = ConsumerGroupHeartbeatRequest(
            groupID: "g", memberID: consumer.id, memberEpoch: forGood ? -1 : -2, instanceID: consumer.instance)
        let heartbeat = ConsumerHeartbeat(
            request: request, client: GroupClient(id: "c", address: "192.0.2.1"), topics: topics.now, newID: "",
            sessionTimeout: 45_000, interval: 5_000)
        shard.heartbeat(heartbeat, call(), at: now)
        settle()
    }

    /// Lets all show themselves until nothing moves any more.
    func reconcile(_ consumers: inout [BenchConsumer], _ topics: BenchTopics) {
        for _ in 0..<6 { for index in consumers.indices { heartbeat(&consumers[index], topics) } }
    }
}

extension TopicSearch {
    func finished() -> [TopicMatcher] {
        var search = self
        while !search.advance() {}
        return search.matchers
    }
}
