internal import BrokerClient
internal import BrokerModel
internal import NIOCore

/// A format of kcat's for records: text with `%` sequences, parsed once.
struct RecordFormat: Sendable, Hashable {
    private enum Part: Hashable, Sendable {
        case text([UInt8])
        case topic, partition, offset, key, value, keyLength, valueLength, valueLengthBinary, timestamp, time, headers
    }

    /// What stands behind the `%`.
    private static let letters: [Character: Part] = [
        "t": .topic, "p": .partition, "o": .offset, "k": .key, "s": .value, "K": .keyLength, "S": .valueLength,
        "R": .valueLengthBinary, "T": .timestamp, "D": .time, "h": .headers, "%": .text([UInt8(ascii: "%")]),
    ]

    /// An unknown sequence.
    struct Unknown: Error, Hashable {
        var sequence: String
    }

    private let parts: [Part]
    private let null: String

    /// - Parameter null: what stands for a key or value that is null.
    init(_ format: String, null: String = "") throws(Unknown) {
        var parts: [Part] = []
        var rest = format[...]
        while let mark = rest.firstIndex(of: "%") {
            let sequence = rest[mark...].prefix(2)
            guard let letter = sequence.dropFirst().first, let part = Self.letters[letter] else {
                throw Unknown(sequence: String(sequence))
            }
            parts += [.text(Escapes.bytes(String(rest[..<mark]))), part]
            rest = rest[sequence.endIndex...]
        }
        parts.append(.text(Escapes.bytes(String(rest))))
        self.parts = parts.filter { $0 != .text([]) }
        self.null = null
    }

    func write(_ record: ConsumerRecord, to output: inout ByteBuffer) {
        for part in parts {
            switch part {
            case .text(let bytes): output.writeBytes(bytes)
            case .topic: output.writeString(record.topic)
            case .partition: output.writeString("\(record.partition)")
            case .offset: output.writeString("\(record.offset)")
            case .key: write(record.key, null: null, to: &output)
            case .value: write(record.value, null: null, to: &output)
            case .keyLength: output.writeString("\(record.key?.readableBytes ?? -1)")
            case .valueLength: output.writeString("\(record.value?.readableBytes ?? -1)")
            case .valueLengthBinary: output.writeInteger(Int32(clamping: record.value?.readableBytes ?? -1))
            case .timestamp: output.writeString("\(record.timestamp)")
            case .time: output.writeString(Timestamps.format(record.timestamp))
            case .headers:
                for (index, header) in record.headers.enumerated() {
                    if index > 0 { output.writeString(",") }
                    output.writeString(header.key + "=")
                    write(header.value, null: "NULL", to: &output)
                }
            }
        }
    }

    private func write(_ bytes: ByteBuffer?, null: String, to output: inout ByteBuffer) {
        if let bytes { output.writeImmutableBuffer(bytes) } else { output.writeString(null) }
    }
}
