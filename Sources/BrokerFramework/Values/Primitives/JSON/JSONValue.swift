/// A JSON value. Objects keep the order of their members.
package enum JSONValue: Hashable, Sendable {
    case null
    case bool(Bool)
    case integer(Int64)
    /// Any other number, in its own text: a reader of numbers may know more digits than we do.
    case number(String)
    case string(String)
    case array([JSONValue])
    case object([Member])

    package struct Member: Hashable, Sendable {
        package var name: String
        package var value: JSONValue
    }

    /// The members of an object; none for anything else.
    package var members: [Member] {
        if case .object(let members) = self { members } else { [] }
    }

    /// The member of that name; the last one if it is repeated.
    package subscript(name: String) -> JSONValue? { members.last { $0.name == name }?.value }

    /// The text of a string; nil for anything else.
    package var text: String? {
        if case .string(let text) = self { text } else { nil }
    }

    /// The value of an integer; nil for anything else.
    package var number: Int64? {
        if case .integer(let value) = self { value } else { nil }
    }

    /// The values of an array; none for anything else.
    package var elements: [JSONValue] {
        if case .array(let elements) = self { elements } else { [] }
    }

    /// An object with the other one's members behind its own.
    package func merged(_ other: JSONValue) -> JSONValue { .object(members + other.members) }
}

/// What can be a member of an object.
package protocol JSONRepresentable { var json: JSONValue { get } }

extension JSONValue: JSONRepresentable, ExpressibleByDictionaryLiteral {
    package var json: JSONValue { self }

    package init(dictionaryLiteral members: (String, any JSONRepresentable)...) { self.init(members: members) }

    package init(members: [(String, any JSONRepresentable)]) {
        self = .object(members.map { Member(name: $0, value: $1.json) })
    }
}

extension BinaryInteger { package var json: JSONValue { .integer(Int64(clamping: self)) } }
extension Int: JSONRepresentable {}
extension Int16: JSONRepresentable {}
extension Int32: JSONRepresentable {}
extension Int64: JSONRepresentable {}
extension Bool: JSONRepresentable { package var json: JSONValue { .bool(self) } }
extension String: JSONRepresentable { package var json: JSONValue { .string(self) } }

extension KafkaUUID: JSONRepresentable { package var json: JSONValue { self == .zero ? .null : .string("\(self)") } }

extension Optional: JSONRepresentable where Wrapped: JSONRepresentable {
    package var json: JSONValue { self?.json ?? .null }
}

extension Array: JSONRepresentable where Element: JSONRepresentable {
    package var json: JSONValue { .array(map(\.json)) }
}

extension Sequence {
    /// The same as `map`, for a literal that would be taken for a dictionary there.
    package func objects(_ object: (Element) -> JSONValue) -> [JSONValue] { map(object) }
}

extension JSONValue: CustomStringConvertible {
    /// The value on one line.
    package var description: String {
        switch self {
        case .null: "null"
        case .bool(let value): "\(value)"
        case .integer(let value): "\(value)"
        case .number(let digits): digits
        case .string(let value): Self.quoted(value)
        case .array(let values): "[\(values.map(\.description).joined(separator: ","))]"
        case .object(let members): "{\(members.map { "\(Self.quoted($0.name)):\($0.value)" }.joined(separator: ","))}"
        }
    }

    private static func quoted(_ string: String) -> String {
        var text = "\""
        for scalar in string.unicodeScalars {
            switch scalar {
            case "\"": text += "\\\""
            case "\\": text += "\\\\"
            case "\n": text += "\\n"
            case "\r": text += "\\r"
            case "\t": text += "\\t"
            case let control where control.value < 0x20 || control.value == 0x7F:
                let hex = String(control.value, radix: 16)
                text += "\\u" + String(repeating: "0", count: 4 - hex.count) + hex
            default: text.unicodeScalars.append(scalar)
            }
        }
        return text + "\""
    }
}
