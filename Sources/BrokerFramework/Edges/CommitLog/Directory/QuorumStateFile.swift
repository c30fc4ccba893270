package import BrokerModel
package import BrokerPrimitives
package import NIOCore

/// The content of `quorum-state`: what a member of the Raft quorum must not forget. Written as version 1 (KIP-853),
/// version 0 is read too.
package struct QuorumStateFile: Hashable, Sendable {
    package static let fileName = "quorum-state"

    /// −1 if unknown.
    package var leaderID: NodeID
    package var leaderEpoch: LeaderEpoch
    /// −1 if no vote was given in this epoch.
    package var votedID: NodeID
    package var votedDirectoryID: KafkaUUID

    package init(
        leaderID: NodeID = -1, leaderEpoch: LeaderEpoch = 0, votedID: NodeID = -1, votedDirectoryID: KafkaUUID = .zero
    ) {
        self.leaderID = leaderID
        self.leaderEpoch = leaderEpoch
        self.votedID = votedID
        self.votedDirectoryID = votedDirectoryID
    }

    /// Reads a file's content; nil if it is malformed or of a later version.
    package init?(_ bytes: ByteBuffer) {
        guard let json = try? JSONParser.parse(bytes.readableBytesView), let version = json["data_version"]?.number,
            version == 0 || version == 1,
            let leader = json["leaderId"]?.number.flatMap({ Int32(exactly: $0) }),
            let epoch = json["leaderEpoch"]?.number.flatMap({ Int32(exactly: $0) }),
            let voted = json["votedId"]?.number.flatMap({ Int32(exactly: $0) })
        else { return nil }
        self.init(leaderID: leader, leaderEpoch: epoch, votedID: voted)
        guard version == 1 else { return }
        guard let id = json["votedDirectoryId"]?.text.flatMap({ KafkaUUID($0) }) else { return nil }
        votedDirectoryID = id
    }

    package var encoded: ByteBuffer {
        ByteBuffer(
            string: "{\"leaderId\":\(leaderID),\"leaderEpoch\":\(leaderEpoch),\"votedId\":\(votedID),"
                + "\"votedDirectoryId\":\"\(votedDirectoryID)\",\"data_version\":1}")
    }
}

/// The content of `.kafka_cleanshutdown`: that the log directory was left in order, and by which broker epoch.
package struct CleanShutdownFile: Hashable, Sendable {
    package static let fileName = ".kafka_cleanshutdown"

    /// −1 if unknown, as in the empty file that brokers before 3.6 wrote.
    package var brokerEpoch: Int64
    /// Of the file of recovery points that it was written beside: it outlives `rm *`, and must not vouch for a backup that is put there.
    /// Kafka passes the field over, and writes none.
    package var checksum: Int64?

    package init(brokerEpoch: Int64, checksum: Int64) { (self.brokerEpoch, self.checksum) = (brokerEpoch, checksum) }

    package init(_ bytes: ByteBuffer) {
        let json = try? JSONParser.parse(bytes.readableBytesView)
        brokerEpoch = (json?["version"]?.number == 0 ? json?["brokerEpoch"]?.number : nil) ?? -1
        checksum = json?["checksum"]?.number
    }

    package var encoded: ByteBuffer {
        let more = checksum.map { ",\"checksum\":\($0)" } ?? ""
        return ByteBuffer(string: "{\"version\":0,\"brokerEpoch\":\(brokerEpoch)\(more)}")
    }
}
