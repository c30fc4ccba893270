package import BrokerPrimitives

/// One line of what `LogInspector` tells: named values in order, printed as text or as JSON.
package struct InspectedLine: Hashable, Sendable {
    /// What the line is about: `batch`, `record`, `entry`, `problem`, …
    package var kind: String
    private var fields: JSONValue = [:]

    package init(_ kind: String) { self.kind = kind }

    /// `batch baseOffset: 0 lastOffset: 4 …`
    package var text: String {
        fields.members.reduce(kind) { "\($0) \($1.name): \($1.value.text ?? "\($1.value)")" }
    }

    /// One JSON object; its first member is `kind`.
    package var json: JSONValue { JSONValue(members: [("kind", kind)]).merged(fields) }

    func with(_ name: String, _ value: some JSONRepresentable) -> InspectedLine {
        var line = self
        line.fields = fields.merged([name: value])
        return line
    }
}
