package import BrokerPluginAPI

/// How long a call of a plug-in may take, in nanoseconds, and what takes its place when it cannot be called.
package struct PluginBudget: Hashable, Sendable {
    /// A call that takes longer counts as failed.
    package var limit: Int64
    /// A call that takes longer than this, finished or not, is reason enough not to call again for a while.
    package var stall: Int64
    /// What happens instead, as the end of a sentence.
    package var fallback: String
    /// Whether the plug-in is left alone when it fails; otherwise it is called all the same, and its trouble only told.
    package var isLeftAlone: Bool

    private init(_ limitMilliseconds: Int64, _ stallMilliseconds: Int64, _ fallback: String, isLeftAlone: Bool = true) {
        limit = limitMilliseconds * 1_000_000
        stall = stallMilliseconds * 1_000_000
        self.fallback = fallback
        self.isLeftAlone = isLeftAlone
    }

    /// What the log says when a plug-in fails.
    var advice: String {
        isLeftAlone
            ? "a plug-in failed and is left alone for a while: \(fallback). It is tried again by itself; mend it, or "
                + "configure another"
            : "a plug-in fails, or does not answer: \(fallback)"
    }

    /// The budget of a kind's calls, in milliseconds. A call here is what the broker asks at once: about one batch, request or log.
    package static func standard(_ kind: PluginKind) -> PluginBudget {
        switch kind {
        case .partitioner:
            Self(100, 1_000, "records are not held against it, and keys are hashed where it would choose")
        case .recordInterceptor:
            Self(100, 1_000, "batches for the topic are refused, and their senders told to try again")
        case .cleanupPolicy: Self(1_000, 10_000, "everything is kept")
        case .codec: Self(1_000, 5_000, "batches stay as they were received, and those only it can read are refused")
        // Their time depends on the names that a client brings, and would be held against everybody.
        case .authorizer: Self(500, 1_000, "everything is denied")
        case .principalBuilder: Self(500, 1_000, "new connections are closed")
        case .topicPolicy: Self(5_000, 10_000, "changes of topics that it would judge are refused")
        case .replicaPlacer: Self(100, 1_000, "new replicas are striped over the racks")
        case .replicaSelector: Self(20, 1_000, "consumers read from the leaders")
        case .groupAssignor:
            Self(
                500, 5_000,
                "its groups wait for it, and one that gets no sound answer has its partitions shared out evenly",
                isLeftAlone: false)
        case .quotaPolicy: Self(20, 1_000, "quotas are found in Kafka's order")
        case .saslMechanism: Self(100, 1_000, "nobody can log in by it")
        case .tlsProvider: Self(1_000, 5_000, "connections are closed")
        case .storage:
            Self(
                5_000, 10_000,
                "its topics wait for it, and logs that could not be written are offline until the next start",
                isLeftAlone: false)
        }
    }
}
