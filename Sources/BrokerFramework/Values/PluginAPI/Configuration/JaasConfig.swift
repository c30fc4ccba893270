/// The options in a line of `sasl.jaas.config`, as Java writes it:
/// `org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="secret";`
public struct JaasConfig: Sendable {
    public private(set) var options: [String: String] = [:]

    /// - Throws: what is wrong with it, without repeating it: it has passwords.
    public init(_ text: String) throws(JaasConfigError) {
        var rest = text[...]
        guard let module = try Self.word(&rest), let flag = try Self.word(&rest),
            ["required", "requisite", "sufficient", "optional"].contains(flag.lowercased()), !module.isEmpty
        else { throw Self.error("must begin with the name of a login module and the word required") }
        while let option = try Self.word(&rest) {
            guard let mark = option.firstIndex(of: "=") else {
                throw Self.error("has something in place of an option of the form name=\"value\"")
            }
            options[String(option[..<mark])] = String(option[option.index(after: mark)...])
        }
        guard rest.first == ";" else { throw Self.error("must end with a semicolon") }
    }

    /// The next word, without the quotes in it; nil at the semicolon or the end.
    private static func word(_ text: inout Substring) throws(JaasConfigError) -> String? {
        text = text.drop(while: \.isWhitespace)
        guard let first = text.first, first != ";" else { return nil }
        var word = ""
        var quote: Character?
        while let next = text.first {
            if quote == nil, next.isWhitespace {
                text = text.drop(while: \.isWhitespace)
                if text.first == "=" || word.last == "=" && (text.first == "\"" || text.first == "'") { continue }
            }
            if quote == nil, next == ";" || next.isWhitespace { return word }
            // Taken for options, it would let in whom it was meant to keep out.
            guard quote != nil || !text.hasPrefix("/*") && !text.hasPrefix("//") else {
                throw error("must have no comments")
            }
            text.removeFirst()
            if next == quote {
                if word.contains("=") { return word }
                quote = nil
            } else if quote == nil, next == "\"" || next == "'" {
                quote = next
            } else if next == "\\", let escaped = text.popFirst() {
                word.append(Self.escapes[escaped] ?? escaped)
            } else {
                word.append(next)
            }
        }
        guard quote == nil else { throw error("has a quote that nothing closes") }
        return word
    }

    /// As Java reads them.
    private static let escapes: [Character: Character] = [
        "a": "\u{7}", "b": "\u{8}", "t": "\t", "n": "\n", "v": "\u{B}", "f": "\u{C}", "r": "\r",
    ]

    private static func error(_ problem: String) -> JaasConfigError {
        JaasConfigError(message: "sasl.jaas.config \(problem).")
    }
}

public struct JaasConfigError: Error {
    public var message: String
}
