public import BrokerModel
public import BrokerPrimitives
internal import BrokerWire

/// The Raft quorum that keeps the cluster's metadata (KIP-836).
public struct QuorumDescription: Sendable, Hashable {
    public var leader: NodeID?
    public var leaderEpoch: LeaderEpoch
    /// Everything before it is committed.
    public var highWatermark: Offset
    public var voters: [Replica]
    public var observers: [Replica]

    /// The voters that do not follow the leader: silent for five seconds, or back with another directory, which has no vote.
    package var absentVoters: [NodeID] {
        let newest: Timestamp = voters.compactMap(\.lastFetchTimestamp).max() ?? 0
        return voters.filter { voter in
            let last: Timestamp = voter.lastFetchTimestamp ?? 0
            let isReplaced = observers.contains { $0.id == voter.id && ($0.lastFetchTimestamp ?? 0) > last }
            return voter.id != leader && (isReplaced || last + 5_000 < newest)
        }.map(\.id)
    }

    /// One of `nodes` that is known to lack some of the metadata below `offset`: what it tells clients may be out of date.
    package func lagging(among nodes: [NodeID], behind offset: Offset) -> NodeID? {
        nodes.first { id in (voters + observers).filter { $0.id == id }.map(\.logEndOffset).max() ?? offset < offset }
    }

    /// How far a member of the quorum has come.
    public struct Replica: Sendable, Hashable {
        public var id: NodeID
        /// All zero if the broker does not tell.
        public var directoryID: KafkaUUID
        public var logEndOffset: Offset
        /// When it last asked the leader for records, in milliseconds since 1970; nil if never or not told.
        public var lastFetchTimestamp: Timestamp?
        /// When it last had everything, in milliseconds since 1970; nil if never or not told.
        public var lastCaughtUpTimestamp: Timestamp?
    }
}

extension AdminClient {
    /// Describes the quorum of the metadata log.
    ///
    /// - Throws: `.unsupportedVersion` where the broker does not tell.
    public func describeQuorum() async throws(ClientError) -> QuorumDescription {
        let request = DescribeQuorumRequest(
            topics: [.init(topicName: "__cluster_metadata", partitions: [.init(partitionIndex: 0)])])
        // An election takes a second or two. For a quorum without a majority nobody wants to wait.
        return try await cluster.retrying(timeoutMilliseconds: 5000) { () async throws(ClientError) in
            let response = try await sendToController(request)
            try response.errorCode.check("describe quorum", response.errorMessage)
            guard let answer = response.topics.first?.partitions.first else {
                throw Self.unanswered("__cluster_metadata")
            }
            try answer.errorCode.check("describe quorum", answer.errorMessage)
            return QuorumDescription(
                leader: answer.leaderID >= 0 ? answer.leaderID : nil, leaderEpoch: answer.leaderEpoch,
                highWatermark: answer.highWatermark, voters: answer.currentVoters.map(QuorumDescription.Replica.init),
                observers: answer.observers.map(QuorumDescription.Replica.init))
        }
    }

    /// Takes a voter out of the quorum (KIP-853).
    ///
    /// - Throws: `.server` with `voterNotFound` if it is none.
    public func removeVoter(_ id: NodeID, directoryID: KafkaUUID) async throws(ClientError) {
        let request = RemoveRaftVoterRequest(clusterID: nil, voterID: id, voterDirectoryID: directoryID)
        try await askController(request) { response throws(ClientError) in
            try response.errorCode.check("remove voter \(id)", response.errorMessage)
        }
    }

    /// Forgets a broker that has been stopped for good.
    public func unregisterBroker(_ id: NodeID) async throws(ClientError) {
        try await askController(UnregisterBrokerRequest(brokerID: id)) { response throws(ClientError) in
            try response.errorCode.check("unregister broker \(id)", response.errorMessage)
        }
    }
}

extension QuorumDescription.Replica {
    fileprivate init(_ state: DescribeQuorumResponse.ReplicaState) {
        self.init(
            id: state.replicaID, directoryID: state.replicaDirectoryID, logEndOffset: state.logEndOffset,
            lastFetchTimestamp: Timestamp(ifKnown: state.lastFetchTimestamp),
            lastCaughtUpTimestamp: Timestamp(ifKnown: state.lastCaughtUpTimestamp))
    }
}
