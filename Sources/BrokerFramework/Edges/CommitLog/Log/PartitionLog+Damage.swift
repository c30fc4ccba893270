package import BrokerModel

extension PartitionLog {
    /// The next batches from `start` on that are not damaged; `passing` hears why some before them were left out. May block.
    ///
    /// No checksum covers a batch's offset. It is believed if a neighbour agrees, or the log finds the batch by it.
    package func soundBatches(
        from start: Offset, maxBytes: Int, upperBound: Offset, passing: (_ reason: String) -> Void
    ) throws(LogError) -> [RecordBatch] {
        var all: [RecordBatch] = []
        for shift in [0, 2, 4, 6, 8, 10] where all.isEmpty {
            all = (try? read(from: start, maxBytes: maxBytes >> shift, upperBound: upperBound).batches()) ?? []
        }
        var (count, next) = (0, start)
        for header in all.lazy.map(\.header) {
            let leavesRoom = count + 1 < all.count && all[count + 1].header.baseOffset >= header.nextOffset
            guard header.baseOffset == next || header.baseOffset > next && leavesRoom else { break }
            (count, next) = (count + 1, header.nextOffset)
        }
        if count > 0 { return Array(all.prefix(count)) }
        guard let reason = try damage(at: start, below: upperBound) else {
            return try batch(at: start, below: upperBound)
        }
        passing(reason)
        // What a damaged batch says of its end does not count, and in a compacted log the next one may be far.
        // Long steps can miss a sound batch between two damaged ones.
        var (last, step) = (start, Offset(1))
        while step > 0 {
            if step < upperBound - last, try damage(at: last + step, below: upperBound) != nil {
                (last, step) = (last + step, 1 + (last + step - start) / 32)
            } else {
                step /= 2
            }
        }
        return try batch(at: last + 1, below: upperBound)
    }

    private func damage(at offset: Offset, below end: Offset) throws(LogError) -> String? {
        do { _ = try batch(at: offset, below: end) } catch {
            guard case .corrupt(_, let reason) = error else { throw error }
            return reason
        }
        return nil
    }

    /// The one that holds `offset`, or the next; none behind the last.
    private func batch(at offset: Offset, below end: Offset) throws(LogError) -> [RecordBatch] {
        try undisturbed(from: offset) { () throws(LogError) -> [RecordBatch] in
            let slice = try read(from: offset, maxBytes: 1, upperBound: end)
            guard slice.segmentBaseOffset < end else { return [] }
            if let batch = try slice.batches().first, (offset..<end).contains(batch.header.lastOffset) {
                let found = try read(from: batch.header.lastOffset, maxBytes: 1, upperBound: end)
                if (found.segmentBaseOffset, found.position) == (slice.segmentBaseOffset, slice.position) {
                    return [batch]
                }
            }
            throw .corrupt(
                offset: offset,
                reason: "segment \(slice.segmentBaseOffset), byte \(slice.position): a wrong offset or length")
        }
    }
}
