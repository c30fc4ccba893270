package import BrokerModel
package import BrokerPrimitives

extension TopicPartition: JSONRepresentable {
    package var json: JSONValue { ["topic": topic, "partition": partition] }
}

extension [NodeID] {
    /// `1,2,3`.
    var text: String { map { "\($0)" }.joined(separator: ",") }
    /// The same for a table that has a dash where there are none.
    var cell: String? { isEmpty ? nil : text }
}
