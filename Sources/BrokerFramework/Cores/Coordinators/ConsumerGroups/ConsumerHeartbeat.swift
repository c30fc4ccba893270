package import BrokerPluginAPI
package import BrokerWire

/// A member's sign of life, with all that is needed to answer it.
package struct ConsumerHeartbeat: Sendable {
    package var request: ConsumerGroupHeartbeatRequest
    package var client: GroupClient
    package var topics: SubscribableTopics
    /// For a member that has not named itself.
    package var newID: String
    /// How long the group waits for the next one, in milliseconds.
    package var sessionTimeout: Int64
    /// How often the member is to show itself, in milliseconds.
    package var interval: Int32
    /// How long lies at least between two assignments of a large group, in milliseconds.
    package var assignmentInterval: Int64 = 0
    /// What the member's pattern, if it brings one, and those of the group stand for now.
    package var matchers: [TopicMatcher] = []
    /// What the member knows if it speaks the older protocol; nil for any other.
    var classic: ConsumerGroupMemberMetadataValue.ClassicMemberMetadata?

    package init(
        request: ConsumerGroupHeartbeatRequest, client: GroupClient, topics: SubscribableTopics, newID: String,
        sessionTimeout: Int64, interval: Int32
    ) {
        self.request = request
        self.client = client
        self.topics = topics
        self.newID = newID
        self.sessionTimeout = sessionTimeout
        self.interval = interval
    }

    /// The member that it is from.
    var memberID: String { request.memberID.isEmpty ? newID : request.memberID }

    /// What the client says it has; nil if it says nothing.
    var owned: Set<AssignablePartition>? {
        request.topicPartitions.map { Set(byTopic: $0.map { ($0.topicID, $0.partitions) }) }
    }

    /// Whether the client tells everything about itself, as it does when it is not sure what the group knows.
    var isFull: Bool {
        request.rebalanceTimeoutMs != -1 && request.topicPartitions != nil
            && (request.subscribedTopicNames != nil || request.subscribedTopicRegex != nil)
    }
}

/// What comes of a heartbeat.
struct ConsumerGroupDecision {
    /// To be written down before the answer counts.
    var records: [GroupCoordinatorRecord] = []
    var response = ConsumerGroupHeartbeatResponse()
    /// How much memory the group takes then; 0 if that cannot be more than now.
    var byteCount = 0
}

/// The ways of sharing out partitions that a broker has, the usual one first.
package struct GroupAssignors: Sendable {
    private let all: [(name: String, assignor: any GroupAssignor)]

    package init(_ all: [(name: String, assignor: any GroupAssignor)] = []) { self.all = all }

    var names: [String] { all.map(\.name) }

    /// Shares out with the assignor of that name, or evenly where there is none, or it gives up.
    func assign(_ request: GroupAssignmentRequest, by name: String?) -> [String: Set<AssignablePartition>] {
        let chosen = all.first { $0.name == name } ?? all.first
        guard let answer = try? chosen?.assignor.assign(request), request.problem(with: answer) == nil else {
            return request.uniform()
        }
        return answer
    }
}

extension ConsumerGroupHeartbeatRequest {
    /// About how much memory the names of its topics take.
    var nameByteCount: Int { subscribedTopicNames?.reduce(0) { $0 + $1.utf8.count + 50 } ?? 0 }
}
