import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire

/// The members of the metadata quorum, as its leader sees them.
package struct QuorumMembers: Sendable {
    package var clusterID: String
    /// 0 where the configuration names the voters.
    package var kraftVersion: Int16
    package var voters: [VotersRecord.Voter]
    /// Who else follows the log and has had all of it lately: node and directory.
    package var caughtUp: [(id: Int32, directoryID: KafkaUUID)]

    package init(
        clusterID: String, kraftVersion: Int16, voters: [VotersRecord.Voter],
        caughtUp: [(id: Int32, directoryID: KafkaUUID)]
    ) {
        self.clusterID = clusterID
        self.kraftVersion = kraftVersion
        self.voters = voters
        self.caughtUp = caughtUp
    }

    fileprivate func check(_ clusterID: String?) throws(KafkaError) {
        if let clusterID, clusterID != self.clusterID {
            throw KafkaError(.inconsistentClusterId, "This is the cluster \(self.clusterID), not \(clusterID.excerpt).")
        }
        guard kraftVersion > 0 else {
            throw KafkaError(
                .unsupportedVersion,
                "The voters are those of controller.quorum.voters, and change with it: kraft.version is 0.")
        }
    }

    fileprivate func index(of id: Int32, _ directoryID: KafkaUUID) throws(KafkaError) -> Int {
        guard let index = voters.firstIndex(where: { $0.voterID == id && $0.voterDirectoryID == directoryID }) else {
            let known = voters.map { "\($0.voterID) (directory \($0.voterDirectoryID))" }.joined(separator: ", ")
            throw KafkaError(
                .voterNotFound, "Node \(id) with directory \(directoryID) is no voter. The voters are \(known).")
        }
        return index
    }
}

/// Where a voter is said to be found.
package typealias VoterClaim = (id: Int32, directoryID: KafkaUUID, endpoints: [Endpoint])

/// A change of who votes in the metadata quorum (KIP-853). It is a record of the quorum's own, not of the metadata.
package protocol VoterChange: ClusterAlteration {
    /// To be tried before it is believed.
    var claim: VoterClaim? { get }
    /// The voters as they are to be.
    func voters(after quorum: QuorumMembers) throws(KafkaError) -> [VotersRecord.Voter]
}

extension VoterChange {
    package func alter(_ input: inout DecisionInput) -> Decision<Response> {
        Decision(reply: response(to: KafkaError(.none), version: input.context.version))
    }
}

extension AddRaftVoterRequest: VoterChange {
    package var claim: VoterClaim? {
        (voterID, voterDirectoryID, listeners.map { Endpoint(name: $0.name, host: $0.host, port: Int($0.port)) })
    }

    package func voters(after quorum: QuorumMembers) throws(KafkaError) -> [VotersRecord.Voter] {
        try quorum.check(clusterID)
        guard voterID >= 0, voterDirectoryID != .zero, !listeners.isEmpty else {
            throw KafkaError(.invalidRequest, "A voter has a node id, a directory id and a listener.")
        }
        if let known = quorum.voters.first(where: { $0.voterID == voterID }) {
            throw KafkaError(
                .duplicateVoter,
                "Node \(voterID) is a voter already, with the directory \(known.voterDirectoryID). Remove that one first if it is "
                    + "gone.")
        }
        guard quorum.caughtUp.contains(where: { $0 == (voterID, voterDirectoryID) }) else {
            throw KafkaError(
                .requestTimedOut,
                "Node \(voterID) with directory \(voterDirectoryID) does not follow the metadata log yet, or is behind: start "
                    + "it, and try again.")
        }
        return quorum.voters + [
            .init(
                voterID: voterID, voterDirectoryID: voterDirectoryID,
                endpoints: listeners.map { .init(name: $0.name, host: $0.host, port: $0.port) },
                kraftVersionFeature: .init(minSupportedVersion: 0, maxSupportedVersion: 1))
        ]
    }
}

extension RemoveRaftVoterRequest: VoterChange {
    package var claim: VoterClaim? { nil }

    package func voters(after quorum: QuorumMembers) throws(KafkaError) -> [VotersRecord.Voter] {
        try quorum.check(clusterID)
        var next = quorum.voters
        next.remove(at: try quorum.index(of: voterID, voterDirectoryID))
        guard !next.isEmpty else {
            throw KafkaError(.invalidRequest, "Node \(voterID) is the only voter; add another one first.")
        }
        return next
    }
}

extension UpdateRaftVoterRequest: VoterChange {
    package var claim: VoterClaim? {
        (voterID, voterDirectoryID, listeners.map { Endpoint(name: $0.name, host: $0.host, port: Int($0.port)) })
    }

    package func voters(after quorum: QuorumMembers) throws(KafkaError) -> [VotersRecord.Voter] {
        try quorum.check(clusterID)
        var next = quorum.voters
        let index = try quorum.index(of: voterID, voterDirectoryID)
        guard !listeners.isEmpty else { throw KafkaError(.invalidRequest, "A voter has a listener.") }
        // A leader would find itself there.
        let known = next.compactMap(\.endpoints.first).map {
            Endpoint(name: $0.name, host: $0.host, port: Int($0.port))
        }
        if claim?.endpoints.allSatisfy(\.isLoopback) == true, known.count > 1, !known.contains(where: \.isLoopback) {
            throw KafkaError(.invalidRequest, "The other voters would not find one at localhost.")
        }
        next[index].endpoints = listeners.map { .init(name: $0.name, host: $0.host, port: $0.port) }
        next[index].kraftVersionFeature = .init(
            minSupportedVersion: kraftVersionFeature.minSupportedVersion,
            maxSupportedVersion: kraftVersionFeature.maxSupportedVersion)
        return next
    }
}
