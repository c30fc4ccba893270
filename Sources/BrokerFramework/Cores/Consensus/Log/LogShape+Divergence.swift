extension LogShape {
    /// Compares the end of a follower's log, `offset` after a record of `epoch`, with this log.
    ///
    /// - Returns: nil if it is a prefix of this one. Otherwise where the largest common epoch ends here, or a snapshot, if what
    ///   the follower lacks is no longer in the log or cheaper to get so.
    func correction(ofFetchAt offset: Int64, lastFetchedEpoch epoch: Int32) -> FetchResponse.Content? {
        if offset == 0, let latest = latestSnapshot { return .snapshot(latest.id) }
        if offset == 0, startOffset == 0 { return nil }
        if let earliest = snapshots.first, let latest = latestSnapshot, startOffset > 0 {
            let isBefore = offset < startOffset
            let differsAtStart = offset == startOffset && epoch != earliest.id.epoch
            if isBefore || differsAtStart || epoch < earliest.id.epoch { return .snapshot(latest.id) }
        }
        let end = end(ofEpoch: epoch)
        return end.epoch == epoch && end.offset >= offset ? nil : .diverging(end)
    }

    /// Where this log must be cut when the leader says that `divergence.epoch` ends at `divergence.offset`.
    func truncationOffset(for divergence: OffsetAndEpoch) -> Int64 {
        let own = end(ofEpoch: divergence.epoch)
        return own.epoch == divergence.epoch ? min(own.offset, divergence.offset) : own.offset
    }
}
