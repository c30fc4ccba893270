import BrokerModel
import BrokerPrimitives

extension JSONValue {
    static func optional(_ number: (some BinaryInteger)?) -> JSONValue {
        if let number { .integer(number) } else { .null }
    }
    static func milliseconds(_ time: Timestamp?) -> JSONValue { .optional(time?.milliseconds) }
}

extension TopicPartition {
    var json: JSONValue { ["topic": .string(topic), "partition": .integer(partition)] }
}

extension [NodeID] {
    /// `1,2,3`.
    var text: String { map { "\($0)" }.joined(separator: ",") }
    /// The same for a table that has a dash where there are none.
    var cell: String? { isEmpty ? nil : text }
    var json: JSONValue { .array(map(JSONValue.integer)) }
}
