package import BrokerModel
internal import BrokerPluginAPI
internal import NIOCore

extension PartitionLog {
    /// Copies batches into segments that end with `.stray`, and that nobody removes. May block for long.
    ///
    /// - Returns: the offset that it got to: it leaves half of the free room, and ends at an error or when it is not wanted any more.
    package func setAside(_ offsets: Range<Offset>, while isWanted: () -> Bool) -> Offset {
        var offset = max(offsets.lowerBound, logStartOffset)
        let spared = ((try? storage.space().usable) ?? 0) / 2
        while offset < offsets.upperBound, isWanted(),
            let next = try? setAsideSegment(offset..<offsets.upperBound, sparing: spared)
        {
            offset = next
        }
        return offset
    }

    private func setAsideSegment(_ offsets: Range<Offset>, sparing room: Int64) throws -> Offset? {
        let batches = try soundBatches(from: offsets.lowerBound, maxBytes: 16 << 20, upperBound: offsets.upperBound) {
            _ in
        }
        var bytes = ByteBuffer()
        for batch in batches { bytes.writeImmutableBuffer(batch.buffer) }
        guard let last = batches.last?.header, last.nextOffset > offsets.lowerBound,
            try storage.space().usable - Int64(bytes.readableBytes) > room
        else { return nil }
        // Another cut may have begun at the same offset.
        let path = files.path(batches[0].header.baseOffset, .log) + ".\(last.checksum).stray"
        try storage.replaceWhole(path, with: bytes, durably: .content)
        try storage.secureDirectory(directory)
        return last.nextOffset
    }
}
