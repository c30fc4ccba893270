package import BrokerModel
package import BrokerPrimitives

/// The names of files in a partition's directory.
package enum LogFileName {
    package static let leaderEpochCheckpoint = "leader-epoch-checkpoint"
    package static let partitionMetadata = "partition.metadata"
    /// Is there while a log from a backup waits to be copied anew. Kafka passes over it.
    static let outdated = "outdated"

    /// What a file of a segment holds; the raw value is the ending of its name.
    package enum Kind: String, Sendable, CaseIterable {
        case log
        case offsetIndex = "index"
        case timeIndex = "timeindex"
        case transactionIndex = "txnindex"
        case snapshot
    }

    /// What a file of a segment goes through before or after it counts.
    package enum Stage: String, Sendable {
        /// Waits to be unlinked.
        case deleted
        /// Is being written by cleaning.
        case cleaned
        /// Is complete and takes the place of others.
        case swap
        /// Held records that the log no longer has, as far as is known; nobody removes it.
        case stray
    }

    /// `00000000000000000042.log`.
    package static func segment(_ baseOffset: Offset, _ kind: Kind) -> String {
        decimal(baseOffset, digits: 20) + "." + kind.rawValue
    }

    /// Reads the name of a segment's file; nil for another name.
    package static func parse(_ name: String) -> (baseOffset: Offset, kind: Kind, stage: Stage?)? {
        // By bytes: a start looks at the name of every file there is.
        var name = name
        return name.withUTF8 { bytes in
            let dot = UInt8(ascii: ".")
            guard bytes.count > 21, bytes[20] == dot, let offset = number(bytes[..<20]) else { return nil }
            // No batch begins so late, and the offsets of its segment would overflow.
            guard offset < .max - Offset(Int32.max) else { return nil }
            let end = bytes[21...].firstIndex(of: dot) ?? bytes.count
            guard let kind = Kind(rawValue: String(decoding: bytes[21..<end], as: UTF8.self)) else { return nil }
            guard end < bytes.count else { return (offset, kind, nil) }
            let stage = String(decoding: bytes[(end + 1)...], as: UTF8.self)
            // Strays of one offset are told apart by a number.
            return (stage.hasSuffix(".stray") ? .stray : Stage(rawValue: stage)).map { (offset, kind, $0) }
        }
    }

    /// A snapshot of the metadata log: `00000000000000000042-0000000003.checkpoint`.
    package static func snapshot(endOffset: Offset, epoch: LeaderEpoch) -> String {
        decimal(endOffset, digits: 20) + "-" + decimal(epoch, digits: 10) + ".checkpoint"
    }

    /// Reads the name of a snapshot of the metadata log, be it one that is being written or deleted; nil for another name.
    package static func parseSnapshot(_ name: String) -> (endOffset: Offset, epoch: LeaderEpoch, isComplete: Bool)? {
        let parts = name.split(maxSplits: 2, omittingEmptySubsequences: false) { $0 == "-" || $0 == "." }
        guard parts.count == 3, let offset = number(parts[0].utf8),
            let epoch = number(parts[1].utf8).flatMap({ LeaderEpoch(exactly: $0) })
        else { return nil }
        let complete = snapshot(endOffset: offset, epoch: epoch)
        return [complete, complete + ".part", complete + ".deleted"].contains(name)
            ? (offset, epoch, name == complete) : nil
    }

    /// A number that is not negative, with zeros in front.
    static func decimal(_ value: some BinaryInteger, digits: Int) -> String {
        var rest = UInt64(clamping: value)
        return String(unsafeUninitializedCapacity: digits) { characters in
            for place in (0..<digits).reversed() {
                characters.initializeElement(at: place, to: UInt8(ascii: "0") + UInt8(rest % 10))
                rest /= 10
            }
            return digits
        }
    }

    private static func number(_ digits: some Sequence<UInt8>) -> Int64? {
        var value: Int64 = 0
        for digit in digits.lazy.map({ Int64($0 &- UInt8(ascii: "0")) }) {
            guard digit < 10, value <= (.max - digit) / 10 else { return nil }
            value = 10 * value + digit
        }
        return value
    }
}

/// The name of a partition's directory: `topic-0`, or with a suffix when it is not the partition's own.
package struct PartitionDirectoryName: Hashable, Sendable, CustomStringConvertible {
    package enum Suffix: String, Hashable, Sendable, CaseIterable {
        /// The topic was deleted; removed after a delay.
        case delete
        /// Being filled in this log directory to take another's place.
        case future
        /// On disk, but not in the cluster's metadata.
        case stray
    }

    /// With a suffix the topic's name may be cut short.
    package var partition: TopicPartition
    package var suffix: Suffix?
    /// Tells directories of one partition with the same suffix apart: 32 hexadecimal digits.
    package var unique = KafkaUUID.zero

    package init(_ partition: TopicPartition, suffix: Suffix? = nil, unique: KafkaUUID = .zero) {
        self.partition = partition
        self.suffix = suffix
        self.unique = unique
    }

    /// Reads a directory's name; nil for one that is no partition's.
    package init?(_ name: String) {
        var body = name[...]
        for candidate in Suffix.allCases where name.hasSuffix("-" + candidate.rawValue) {
            let end = body.dropLast(candidate.rawValue.utf8.count + 1)
            guard let dot = end.lastIndex(of: "."), let id = Self.identifier(end[end.index(after: dot)...]) else {
                continue
            }
            body = end[..<dot]
            suffix = candidate
            unique = id
        }
        guard let dash = body.lastIndex(of: "-") else { return nil }
        let digits = body[body.index(after: dash)...]
        let topic = String(body[..<dash])
        guard digits.utf8.allSatisfy({ $0 >= 48 && $0 <= 57 }), let index = Int32(digits),
            TopicName.problem(with: topic) == nil
        else { return nil }
        partition = TopicPartition(topic: topic, partition: index)
    }

    /// At most 255 characters: with a suffix, a long topic name is cut.
    package var description: String {
        guard let suffix else { return partition.description }
        let digits = unique.hyphenated.filter { $0 != "-" }
        let tail = "-\(partition.partition).\(digits)-\(suffix.rawValue)"
        return String(decoding: partition.topic.utf8.prefix(255 - tail.utf8.count), as: UTF8.self) + tail
    }

    private static func identifier(_ text: Substring) -> KafkaUUID? {
        guard text.utf8.count == 32, let high = UInt64(text.prefix(16), radix: 16),
            let low = UInt64(text.dropFirst(16), radix: 16)
        else { return nil }
        return KafkaUUID(high: high, low: low)
    }
}
