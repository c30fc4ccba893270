/// The options in a line of `sasl.jaas.config`, as Java writes it:
/// `org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="secret";`
public struct JaasConfig: Sendable {
    public private(set) var options: [String: String] = [:]

    /// - Throws: what is wrong with it, without repeating it: it has passwords.
    public init(_ text: String) throws(PluginError) {
        var rest = text[...]
        guard let module = try Self.word(&rest), let flag = try Self.word(&rest),
            ["required", "requisite", "sufficient", "optional"].contains(flag.text.lowercased()), !module.text.isEmpty,
            module.name == nil, flag.name == nil
        else { throw Self.error("must begin with the name of a login module and the word required") }
        while let option = try Self.word(&rest) {
            guard let name = option.name, !name.isEmpty else {
                throw Self.error("has something in place of an option of the form name=\"value\"")
            }
            options[name] = option.text
        }
        guard rest.first == ";" else { throw Self.error("must end with a semicolon") }
        // It may be the rest of a password.
        rest = rest.drop { $0 == ";" || $0.isWhitespace }
        guard rest.isEmpty || rest.hasPrefix("//") || rest.hasPrefix("/*") else {
            throw Self.error("goes on behind its semicolon; a value that has one must stand in quotes")
        }
    }

    /// The next word, without the quotes in it, and what stands before its first `=` outside of them; nil at the semicolon or the end.
    private static func word(_ text: inout Substring) throws(PluginError) -> (name: String?, text: String)? {
        text = text.drop(while: \.isWhitespace)
        guard let first = text.first, first != ";" else { return nil }
        var name: String?
        var word = ""
        var quote: Character?
        while let next = text.first {
            if quote == nil, next.isWhitespace {
                text = text.drop(while: \.isWhitespace)
                if text.first == "=" || name != nil && word.isEmpty && (text.first == "\"" || text.first == "'") {
                    continue
                }
            }
            if quote == nil, next == ";" || next.isWhitespace { return (name, word) }
            // Taken for options, it would let in whom it was meant to keep out.
            guard quote != nil || !text.hasPrefix("/*") && !text.hasPrefix("//") else {
                throw error("must have no comments")
            }
            text.removeFirst()
            if next == quote {
                if name != nil { return (name, word) }
                quote = nil
            } else if quote == nil, next == "\"" || next == "'" {
                quote = next
            } else if quote == nil, next == "=", name == nil {
                name = exchange(&word, with: "")
            } else if next == "\\", let escaped = text.popFirst() {
                word.append(Self.escapes[escaped] ?? escaped)
            } else {
                word.append(next)
            }
        }
        guard quote == nil else { throw error("has a quote that nothing closes") }
        return (name, word)
    }

    /// As Java reads them.
    private static let escapes: [Character: Character] = [
        "a": "\u{7}", "b": "\u{8}", "t": "\t", "n": "\n", "v": "\u{B}", "f": "\u{C}", "r": "\r",
    ]

    private static func error(_ problem: String) -> PluginError { .reject("sasl.jaas.config \(problem).") }
}
