/// A 128-bit identifier as Kafka spells it: 16 bytes on the wire, 22 characters of URL-safe base64 in text.
///
/// Topic ids, directory ids and incarnation ids are all of this kind. The all-zero value means "none".
public struct KafkaUUID: Hashable, Sendable, Comparable, CustomStringConvertible {
    public let high: UInt64
    public let low: UInt64

    public init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// All bits zero: "no id".
    public static let zero = KafkaUUID(high: 0, low: 0)
    /// The topic id of `__cluster_metadata`, and the directory id of a replica without one (KIP-858): both are 0…1.
    public static let one = KafkaUUID(high: 0, low: 1)

    /// Makes a random id (version 4, variant 2 of RFC 9562) that is not one of Kafka's reserved ones and does not
    /// begin with `-` in text, so that it can stand in a command line.
    public static func random(using generator: inout some RandomNumberGenerator) -> KafkaUUID {
        while true {
            let high = generator.next() & 0xFFFF_FFFF_FFFF_0FFF | 0x4000
            let low = generator.next() & 0x3FFF_FFFF_FFFF_FFFF | 0x8000_0000_0000_0000
            let id = KafkaUUID(high: high, low: low)
            if !id.description.hasPrefix("-") { return id }
        }
    }

    private static let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_".utf8)

    /// Reads 22 characters of URL-safe base64; nil for anything else.
    public init?(_ text: some StringProtocol) {
        guard text.utf8.count == 22 else { return nil }
        let values: [Int] = text.utf8.compactMap { Self.alphabet.firstIndex(of: $0) }
        // 22 characters carry 132 bits, of which the last four are padding and must be zero.
        guard values.count == 22, values[21] & 0xF == 0 else { return nil }
        var bits: UInt128 = 0
        for value in values.dropLast() { bits = bits << 6 | UInt128(value) }
        bits = bits << 2 | UInt128(values[21] / 16)
        self.init(high: UInt64(truncatingIfNeeded: bits >> 64), low: UInt64(truncatingIfNeeded: bits))
    }

    public var description: String {
        let bits: UInt128 = UInt128(high) << 64 | UInt128(low)
        // The last shift is to the left, and makes the padding.
        let characters = stride(from: 122, through: -4, by: -6).map { (shift: Int) -> UInt8 in
            Self.alphabet[Int(truncatingIfNeeded: bits >> shift) & 63]
        }
        return String(decoding: characters, as: UTF8.self)
    }

    /// The 36 characters of RFC 9562, as in the ids of group members.
    public var hyphenated: String {
        let digits = String(UInt128(high) << 64 | UInt128(low), radix: 16)
        var characters = [Character](repeating: "0", count: 32 - digits.count) + Array(digits)
        for position in [20, 16, 12, 8] { characters.insert("-", at: position) }
        return String(characters)
    }

    public static func < (left: KafkaUUID, right: KafkaUUID) -> Bool {
        (left.high, left.low) < (right.high, right.low)
    }
}
