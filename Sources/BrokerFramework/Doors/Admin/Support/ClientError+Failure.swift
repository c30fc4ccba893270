internal import BrokerClient
internal import BrokerPrimitives

extension CommandFailure {
    /// An error of the client in words that say what to do.
    ///
    /// - Parameter servers: the addresses that were to be asked, as the user gave them.
    init(_ error: ClientError, servers: String) {
        self.init(
            error.message, kind: Self.kind(of: error), advice: Self.advice(for: error, servers: servers),
            kafkaError: error.server.map { "\($0)" })
    }

    private static func kind(of error: ClientError) -> FailureKind {
        switch error.code {
        case .connectionFailed: return .unreachable
        case .timedOut: return .timedOut
        case .invalidArgument: return .usage
        case .recordTooLarge: return .badInput
        case .offsetOutOfRange: return .notFound
        case .notAuthenticated: return .notPermitted
        default: break
        }
        switch error.server {
        case .unknownTopicOrPartition?, .groupIdNotFound?, .unknownTopicId?, .offsetOutOfRange?,
            .transactionalIdNotFound?:
            return .notFound
        case .topicAlreadyExists?: return .alreadyExists
        case .requestTimedOut?: return .timedOut
        case .topicAuthorizationFailed?, .clusterAuthorizationFailed?, .groupAuthorizationFailed?,
            .transactionalIdAuthorizationFailed?:
            return .notPermitted
        default: return .failed
        }
    }

    /// What the user can do about an error; nil if its own words say it.
    private static func advice(for error: ClientError, servers: String) -> String? {
        switch error.code {
        case .connectionFailed
        where error.message.contains(" to ") && !servers.split(separator: ",").contains(where: error.message.contains):
            return "It is another broker of the cluster: 'broker cluster describe' shows how they stand."
        case .connectionFailed:
            return
                "Is a broker running at \(servers)? Start one with 'broker start', name another with -b host:port or "
                + "BROKER_BOOTSTRAP, or let this command wait for it with --wait."
        // What the broker answered to the last try says more than the time that is over.
        case .timedOut where error.server != nil: break
        case .timedOut where (error.underlying as? ClientError)?.code == .notAuthenticated:
            return "The login was good at first: see whether the user, its password or its token is still there."
        case .connectionClosed:
            return
                "The broker may want a login (--command-config), be overloaded, or be no Kafka broker: its log says more."
        case .timedOut:
            return "The broker may be overloaded or not a Kafka broker; check its log, or raise --timeout."
        case .unsupportedVersion:
            return
                "The broker at \(servers) cannot do this: see what it can do with 'broker cluster describe --verbose'."
        case .malformedResponse:
            return
                "Whoever listens at \(servers) does not speak Kafka's protocol as it should: is it the port of a broker's listener?"
        case .notAuthenticated:
            return
                "--command-config client.properties says how to connect and log in, with the settings of Kafka's clients: "
                + "security.protocol, ssl.truststore.location, sasl.jaas.config and others."
        case .missingCodec: return "Use a build of this command that has the codec: 'broker version' lists them."
        default: break
        }
        switch error.server {
        case .unknownTopicOrPartition?:
            return "See which topics exist with 'broker topics list', or create it with 'broker topics create'."
        case .leaderNotAvailable?: return "'broker cluster describe' shows who is missing, and what helps."
        case .requestTimedOut?: return "See whether enough brokers are up: 'broker cluster describe', 'broker doctor'."
        case .transactionalIdNotFound?: return "See which there are with 'broker transactions list'."
        case .groupIdNotFound?: return "See which groups exist with 'broker groups list'."
        case .nonEmptyGroup?, .groupSubscribedToTopic?:
            return "Stop the group's members first: 'broker groups describe' shows them."
        case .topicAlreadyExists?: return "Use --if-not-exists to accept a topic that is there already."
        case .topicAuthorizationFailed?, .clusterAuthorizationFailed?, .groupAuthorizationFailed?,
            .transactionalIdAuthorizationFailed?:
            return "Ask the cluster's administrator for the right to do this."
        case .invalidReplicationFactor?: return "A topic cannot have more replicas than the cluster has brokers."
        case .messageTooLarge?, .recordListTooLarge?:
            return
                "The topic's max.message.bytes is the limit: see it with 'broker configs describe --topic NAME "
                + "max.message.bytes'."
        case .notEnoughReplicas?, .notEnoughReplicasAfterAppend?:
            return "Fewer replicas are in sync than min.insync.replicas asks for: see 'broker topics describe'."
        case .unknownMemberId?, .rebalanceInProgress?, .illegalGeneration?:
            return "The group changed meanwhile; try again."
        default: return nil
        }
    }
}
