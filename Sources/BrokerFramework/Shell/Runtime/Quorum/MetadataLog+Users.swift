internal import BrokerCommitLog
internal import BrokerConsensus
internal import BrokerMetadata
internal import BrokerWire

extension MetadataLog {
    /// An image of the users alone, as this node has them, be they committed or not: controllers that log in at each other by
    /// SCRAM must know them before there is a leader, who says what is committed.
    ///
    /// - Parameter bootstrap: what a new cluster begins with.
    func users(startingWith bootstrap: [MetadataRecord]) throws -> MetadataImage {
        let all = MetadataPublisher(log: self, subscribers: [])
        if let newest = try snapshots.list().last, newest.offset > 0 { try all.load(newest) }
        try all.advance(to: log.logEndOffset)
        guard all.image.features["metadata.version"] == nil else { return MetadataImage(usersOf: all.image) }
        var (image, delta) = (MetadataImage(), MetadataDelta())
        for record in bootstrap { try image.apply(record, to: &delta) }
        return MetadataImage(usersOf: image)
    }
}
