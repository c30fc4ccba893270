package import BrokerPrimitives
package import NIOCore

/// The content of `partition.metadata`: which topic the directory belongs to, beyond its name.
package enum PartitionMetadata {
    package static func encode(_ topicID: KafkaUUID) -> ByteBuffer {
        ByteBuffer(string: "version: 0\ntopic_id: \(topicID)")
    }

    /// Reads a file's content; nil if anything in it is not as it should be.
    package static func decode(_ bytes: ByteBuffer) -> KafkaUUID? {
        // By bytes: a start reads one for every partition.
        let words = Array(bytes.readableBytesView).split(whereSeparator: " :\r\n".utf8.contains)
            .map { String(decoding: $0, as: UTF8.self) }
        return words.dropLast() == ["version", "0", "topic_id"] ? KafkaUUID(words[3]) : nil
    }
}
