package import BrokerModel

extension PartitionLog {
    /// Shows the batches of sealed segments in order, their checksums checked, until `visit` answers false. May block,
    /// for long. Segments that are gone meanwhile are passed over.
    ///
    /// - Throws: also where bytes are damaged: they are never taken for the end.
    package func visitBatches(
        ofSegments bases: [Offset], _ visit: (RecordBatch) -> Bool
    ) throws(LogError) {
        for base in bases {
            guard let segment = try loadedSegment(base) else { continue }
            var scanner = BatchScanner(files.log(of: segment), from: 0, limit: segment.size, pieceSize: 1 << 20)
            do throws(SegmentFailure) {
                while failure == nil, let batch = try scanner.nextSound(in: segment) {
                    guard visit(batch) else { return }
                }
            } catch {
                switch error {
                case .log(let error): throw error
                case .storage(let error): throw readFailure(error, at: base)
                }
            }
            try checkUsable()
        }
    }
}
