package import BrokerModel
package import NIOCore

/// The sparse map from timestamps to offsets in a segment: `NNN.timeindex`.
///
/// An entry says: no record up to the offset is younger than the timestamp. Both only grow.
package struct TimeIndex: Hashable, Sendable {
    package static let entryByteCount = 12

    package struct Entry: Hashable, Sendable {
        package var timestamp: Timestamp
        /// Counted from the segment's base offset.
        package var relativeOffset: Int32
    }

    package private(set) var entries: [Entry] = []

    package init() {}

    /// Reads a file's content. Empty slots at the end, of a file that was never trimmed, are left out; nil if the
    /// content is no index.
    package init?(_ bytes: ByteBuffer) {
        guard bytes.readableBytes % Self.entryByteCount == 0 else { return nil }
        entries = bytes.withUnsafeReadableBytes { raw in
            func entry(at start: Int) -> Entry {
                Entry(timestamp: Timestamp(raw.bigEndian(at: start)), relativeOffset: raw.bigEndian(at: start + 8))
            }
            var end = raw.count
            while end > 0 && entry(at: end - 12) == Entry(timestamp: 0, relativeOffset: 0) { end -= 12 }
            return stride(from: 0, to: end, by: 12).map(entry)
        }
        guard entries.first?.relativeOffset ?? 0 >= 0 else { return nil }
        for (last, entry) in zip(entries, entries.dropFirst()) {
            guard entry.timestamp > last.timestamp, entry.relativeOffset >= last.relativeOffset else { return nil }
        }
    }

    /// The file's content.
    package var encoded: ByteBuffer {
        var bytes = ByteBufferAllocator().buffer(capacity: entries.count * Self.entryByteCount)
        for entry in entries { bytes.writeMultipleIntegers(entry.timestamp.milliseconds, entry.relativeOffset) }
        return bytes
    }

    /// Adds an entry if it says something new.
    mutating func append(timestamp: Timestamp, relativeOffset: Int32) {
        if let last = entries.last, timestamp <= last.timestamp || relativeOffset < last.relativeOffset { return }
        entries.append(Entry(timestamp: timestamp, relativeOffset: relativeOffset))
    }

    /// The offset, from the segment's base, from which to look for the first record of at least `timestamp`.
    package func relativeOffset(for timestamp: Timestamp) -> Int32 {
        let index = entries.partitioningIndex { $0.timestamp >= timestamp }
        return index == 0 ? 0 : entries[index - 1].relativeOffset
    }

    /// Drops entries that name `relativeOffset` or a later one.
    mutating func truncate(to relativeOffset: Int64) {
        entries.removeSubrange(entries.partitioningIndex { Int64($0.relativeOffset) >= relativeOffset }...)
    }
}
