internal import BrokerCommitLog
internal import BrokerMetadata
internal import BrokerWire

extension MetadataLog {
    /// An image of the users alone, as this node has them, be they committed or not: controllers that log in at each other by
    /// SCRAM must know them before there is a leader, who says what is committed.
    ///
    /// - Parameter bootstrap: what a new cluster begins with.
    func users(startingWith bootstrap: [MetadataRecord]) throws -> MetadataImage {
        var loader = MetadataLoader()
        var delta = MetadataDelta()
        if let newest = try snapshots.list().last, newest.endOffset > 0 { try snapshots.load(newest, into: &loader) }
        try forEachBatch(from: max(loader.image.offset + 1, log.logStartOffset), to: log.logEndOffset) {
            try loader.apply($0, to: &delta)
        }
        guard loader.image.features["metadata.version"] == nil else { return MetadataImage(usersOf: loader.image) }
        var image = MetadataImage()
        for record in bootstrap { try image.apply(record, to: &delta) }
        return MetadataImage(usersOf: image)
    }
}
