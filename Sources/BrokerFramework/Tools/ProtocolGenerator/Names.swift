/// How Kafka's names become Swift's: types keep their name, properties and cases begin small, and `Id` is `ID`.
enum Names {
    private static let keywords: Set<String> = [
        "protocol", "operator", "default", "extension", "case", "class", "struct", "enum", "func", "in", "is", "as",
        "init", "self", "where", "internal", "public", "private", "return", "import", "repeat", "switch", "throws",
        "true", "false", "nil", "let", "var", "for", "while", "if", "else", "do", "try", "any", "some",
    ]

    static func member(_ kafkaName: String) -> String {
        var characters = Array(kafkaName)
        if kafkaName.hasPrefix("KRaft") { characters = Array("Kraft" + kafkaName.dropFirst(5)) }
        for position in characters.indices where characters[position...].starts(with: "Id") {
            var end = position + 2
            if end < characters.count, characters[end] == "s" { end += 1 }
            if end == characters.count || characters[end].isUppercase { characters[position + 1] = "D" }
        }
        let smallCount = characters.starts(with: "ID") ? 2 : 1
        return String(characters[..<smallCount]).lowercased() + String(characters[smallCount...])
    }

    static func capitalized(_ text: String) -> String { text.prefix(1).uppercased() + text.dropFirst() }

    /// `name` as it must be spelled where a keyword could stand.
    static func escaped(_ name: String) -> String { keywords.contains(name) ? "`\(name)`" : name }
}
