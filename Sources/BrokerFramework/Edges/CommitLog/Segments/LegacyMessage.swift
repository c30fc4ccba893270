internal import BrokerPluginAPI
internal import NIOCore

/// A message of record format 0 or 1, which Kafka wrote before 0.11 and this broker does not read.
enum LegacyMessage {
    /// Whether a sound one stands at a position of a segment. Its checksum (CRC-32) tells it from damage: whatever a
    /// power cut leaves in the place of a batch may have a 0 where the format is.
    static func begins(_ file: any StorageFile, at position: Int, size: Int) throws(StorageError) -> Bool {
        var head = try file.read(at: Int64(position), count: 16)
        guard let (_, length, stored) = head.readMultipleIntegers(as: (Int64, Int32, UInt32).self),
            length > 4, Int(length) <= size - position - 12
        else { return false }
        let covered = try file.read(at: Int64(position) + 16, count: Int(length) - 4)
        return covered.readableBytes == Int(length) - 4 && checksum(covered) == stored
    }

    private static func checksum(_ bytes: ByteBuffer) -> UInt32 {
        var sum = UInt32.max
        for byte in bytes.readableBytesView {
            sum ^= UInt32(byte)
            for _ in 0..<8 { sum = sum.isMultiple(of: 2) ? sum >> 1 : sum >> 1 ^ 0xEDB8_8320 }
        }
        return ~sum
    }
}
