internal import BrokerModel
package import BrokerPrimitives

/// One line of what `LogInspector` tells: named values in order, printed as text or as JSON.
package struct InspectedLine: Hashable, Sendable {
    /// What the line is about: `batch`, `record`, `entry`, `problem`, …
    package var kind: String
    package private(set) var fields: [JSONValue.Member] = []

    package init(_ kind: String) { self.kind = kind }

    /// `batch baseOffset: 0 lastOffset: 4 …`
    package var text: String {
        fields.reduce(kind) { "\($0) \($1.name): \($1.value.text ?? "\($1.value)")" }
    }

    /// One JSON object; its first member is `kind`.
    package var json: JSONValue { .object([.init(name: "kind", value: .string(kind))] + fields) }

    func with(_ name: String, _ number: some BinaryInteger) -> InspectedLine { adding(name, .integer(number)) }
    func with(_ name: String, _ time: Timestamp) -> InspectedLine { with(name, time.milliseconds) }
    func with(_ name: String, _ text: String) -> InspectedLine { adding(name, .string(text)) }
    func with(_ name: String, _ flag: Bool) -> InspectedLine { adding(name, .bool(flag)) }

    private func adding(_ name: String, _ value: JSONValue) -> InspectedLine {
        var line = self
        line.fields.append(.init(name: name, value: value))
        return line
    }
}
