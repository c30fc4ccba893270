/// Why a text is not JSON, or not of the form that is wanted.
package struct JSONError: Error, Hashable, CustomStringConvertible {
    /// Bytes from the start of the text; nil if it is JSON.
    package var position: Int?
    package var reason: String

    package init(position: Int? = nil, reason: String) {
        self.position = position
        self.reason = reason
    }

    package var description: String { position.map { "not JSON at byte \($0): \(reason)" } ?? "no record: \(reason)" }
}

/// Reads JSON as RFC 8259 has it; nothing more is accepted.
package struct JSONParser {
    private static let depthLimit = 64
    private static let escapes: [Unicode.Scalar: Unicode.Scalar] = [
        "\"": "\"", "\\": "\\", "/": "/", "b": "\u{8}", "f": "\u{C}", "n": "\n", "r": "\r", "t": "\t",
    ]
    private let bytes: [UInt8]
    private var position = 0
    private var depth = 0

    /// The value that fills `bytes`.
    package static func parse(_ bytes: some Sequence<UInt8>) throws(JSONError) -> JSONValue {
        var parser = JSONParser(bytes: Array(bytes))
        let value = try parser.value()
        parser.skipBlanks()
        guard parser.position == parser.bytes.count else { throw parser.error("something follows the value") }
        return value
    }

    private func error(_ reason: String) -> JSONError { JSONError(position: position, reason: reason) }
    private var next: UInt8? { position < bytes.count ? bytes[position] : nil }

    private mutating func skipBlanks() {
        while let byte = next, byte == 0x20 || byte == 0x0A || byte == 0x0D || byte == 0x09 { position += 1 }
    }

    private mutating func take(_ character: Unicode.Scalar) -> Bool {
        guard next == UInt8(ascii: character) else { return false }
        position += 1
        return true
    }

    private mutating func value() throws(JSONError) -> JSONValue {
        skipBlanks()
        switch next {
        case UInt8(ascii: "{"): return .object(try list(until: "}") { parser throws(JSONError) in try parser.member() })
        case UInt8(ascii: "["): return .array(try list(until: "]") { parser throws(JSONError) in try parser.value() })
        case UInt8(ascii: "\""): return .string(try string())
        case UInt8(ascii: "t"): return try word("true", .bool(true))
        case UInt8(ascii: "f"): return try word("false", .bool(false))
        case UInt8(ascii: "n"): return try word("null", .null)
        case nil: throw error("the text ends")
        case let byte? where byte == UInt8(ascii: "-") || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte):
            return try number()
        default: throw error("no value begins like this")
        }
    }

    private mutating func word(_ word: StaticString, _ value: JSONValue) throws(JSONError) -> JSONValue {
        for character in word.description.utf8 {
            guard next == character else { throw error("'\(word)' is expected") }
            position += 1
        }
        return value
    }

    private mutating func list<Item>(until end: Unicode.Scalar, _ item: (inout Self) throws(JSONError) -> Item)
        throws(JSONError) -> [Item]
    {
        depth += 1
        defer { depth -= 1 }
        guard depth <= Self.depthLimit else { throw error("it is nested too deeply") }
        position += 1
        var items: [Item] = []
        skipBlanks()
        while !take(end) {
            guard items.isEmpty || take(",") else { throw error("',' or '\(end)' is expected") }
            items.append(try item(&self))
            skipBlanks()
        }
        return items
    }

    private mutating func member() throws(JSONError) -> JSONValue.Member {
        skipBlanks()
        guard next == UInt8(ascii: "\"") else { throw error("a member's name is expected") }
        let name = try string()
        skipBlanks()
        guard take(":") else { throw error("':' is expected") }
        return JSONValue.Member(name: name, value: try value())
    }

    private mutating func number() throws(JSONError) -> JSONValue {
        let start = position
        _ = take("-")
        if !take("0") { try digits() }
        if take(".") { try digits() }
        if take("e") || take("E") {
            if !take("+") { _ = take("-") }
            try digits()
        }
        let text = String(decoding: bytes[start..<position], as: UTF8.self)
        if let value = Int64(text), "\(value)" == text { return .integer(value) }
        return .number(text)
    }

    private mutating func digits() throws(JSONError) {
        let start = position
        while let byte = next, (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) { position += 1 }
        guard position > start else { throw error("a digit is expected") }
    }

    private mutating func string() throws(JSONError) -> String {
        position += 1
        var text: [UInt8] = []
        while let byte = next {
            switch byte {
            case UInt8(ascii: "\""):
                position += 1
                guard let string = String(validating: text, as: UTF8.self) else { throw error("a string is not UTF-8") }
                return string
            case UInt8(ascii: "\\"):
                position += 1
                text.append(contentsOf: String(try escape()).utf8)
            case ..<0x20: throw error("a control character stands in a string")
            default:
                text.append(byte)
                position += 1
            }
        }
        throw error("a string does not end")
    }

    private mutating func escape() throws(JSONError) -> Unicode.Scalar {
        guard let byte = next else { throw error("a string does not end") }
        position += 1
        if let scalar = Self.escapes[Unicode.Scalar(byte)] { return scalar }
        guard byte == UInt8(ascii: "u") else { throw error("there is no such escape") }
        let first = try hex()
        if let scalar = Unicode.Scalar(first) { return scalar }
        // Characters beyond 16 bits are written as two surrogates.
        guard (0xD800..<0xDC00).contains(first), take("\\"), take("u") else { throw error("a surrogate stands alone") }
        let second = try hex()
        guard (0xDC00..<0xE000).contains(second),
            let scalar = Unicode.Scalar(0x10000 + (first - 0xD800) << 10 + (second - 0xDC00))
        else { throw error("a surrogate stands alone") }
        return scalar
    }

    private mutating func hex() throws(JSONError) -> UInt32 {
        var value: UInt32 = 0
        for _ in 0..<4 {
            guard let byte = next, let digit = Character(Unicode.Scalar(byte)).hexDigitValue else {
                throw error("four hexadecimal digits are expected")
            }
            value = value << 4 | UInt32(digit)
            position += 1
        }
        return value
    }
}
