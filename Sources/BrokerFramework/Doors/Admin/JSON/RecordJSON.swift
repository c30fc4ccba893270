internal import BrokerClient
internal import BrokerModel
internal import BrokerPrimitives
internal import NIOCore

/// Records as lines of JSON, written by `consume` and read by `produce`.
///
/// Bytes that are UTF-8 stand as strings; others as `{"base64": "…"}`; null is null. What kcat's `-J` writes is read,
/// too: it calls the value `payload`, the timestamp `ts`, and has headers as a flat list of names and values.
enum RecordJSON {
    static func line(_ record: ConsumerRecord) -> JSONValue {
        [
            "topic": record.topic, "partition": record.partition, "offset": record.offset,
            "timestamp": record.timestamp, "timestampType": record.timestampType == .createTime ? "create" : "append",
            "key": value(record.key), "value": value(record.value),
            "headers": record.headers.objects { ["key": $0.key, "value": value($0.value)] },
        ]
    }

    /// A record for `topic` from a line. The line's own topic, offset and timestamp type are ignored; its partition
    /// and timestamp only count where asked for.
    static func record(
        _ line: some Sequence<UInt8>, topic: String, keepsPartition: Bool, keepsTimestamp: Bool
    ) throws(JSONError) -> ProducerRecord {
        let json = try JSONParser.parse(line)
        guard case .object = json else { throw JSONError(reason: "an object is expected") }
        // A slip of the pen must not delete a key.
        guard let value = json["value"] ?? json["payload"] else {
            throw JSONError(reason: "it has no 'value'; a tombstone has null there")
        }
        var record = ProducerRecord(topic: topic, key: try bytes(json["key"], "key"), value: try bytes(value, "value"))
        if keepsPartition, let given = json["partition"], given != .null {
            guard let partition = given.number.flatMap({ PartitionIndex(exactly: $0) }), partition >= 0 else {
                throw JSONError(reason: "'partition' is no number, or out of range")
            }
            record.partition = partition
        }
        if keepsTimestamp, let time = json["timestamp"] ?? json["ts"], time != .null {
            // −1 is that of records that have none.
            guard case .integer(let timestamp) = time else {
                throw JSONError(reason: "'timestamp' is not a whole number of milliseconds since 1970")
            }
            guard timestamp >= -1 else { throw JSONError(reason: "'timestamp' is out of range") }
            record.timestamp = Timestamp(timestamp)
        }
        record.headers = try headers(json["headers"])
        return record
    }

    private static func value(_ bytes: ByteBuffer?) -> JSONValue {
        guard let bytes else { return .null }
        if let string = String(validating: bytes.readableBytesView, as: UTF8.self) { return .string(string) }
        return ["base64": Base64.encode(bytes.readableBytesView)]
    }

    private static func bytes(_ value: JSONValue?, _ name: String) throws(JSONError) -> ByteBuffer? {
        switch value {
        case nil, .null?: return nil
        case .string(let text)?: return ByteBuffer(string: text)
        case .object(let members)? where members.count == 1 && members[0].name == "base64":
            guard let text = members[0].value.text, let bytes = Base64.decode(text) else {
                throw JSONError(reason: "the base64 of '\(name)' is none")
            }
            return ByteBuffer(bytes: bytes)
        // A value that is JSON itself is taken as its text, so that hand-written lines do what they look like.
        case let other?: return ByteBuffer(string: "\(other)")
        }
    }

    private static func headers(_ value: JSONValue?) throws(JSONError) -> [Record.Header] {
        switch value {
        case nil, .null?: return []
        case .array(let items)? where items.contains { $0.text != nil }:
            guard items.count.isMultiple(of: 2) else { throw JSONError(reason: "'headers' has a name without a value") }
            return try (0..<items.count / 2).map { (pair: Int) throws(JSONError) in
                try header(items[2 * pair], items[2 * pair + 1])
            }
        case .array(let items)?:
            return try items.map { item throws(JSONError) in try header(item["key"], item["value"]) }
        case .object(let members)?:
            return try members.map { member throws(JSONError) in try header(.string(member.name), member.value) }
        default: throw JSONError(reason: "'headers' is neither a list nor an object")
        }
    }

    private static func header(_ key: JSONValue?, _ value: JSONValue?) throws(JSONError) -> Record.Header {
        guard let name = key?.text else { throw JSONError(reason: "a header has no key") }
        return Record.Header(key: name, value: try bytes(value, "headers"))
    }
}
