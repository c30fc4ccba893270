/// What is wrong with a schema file, and where.
package struct SchemaError: Error, CustomStringConvertible {
    package let file: String
    package let line: Int
    package let problem: String

    package var description: String { "\(file):\(line): \(problem)" }
}

/// Reads the notation explained in `Protocol/README.md`.
package struct SchemaParser {
    private struct Line {
        let number: Int
        let depth: Int
        let words: [String]
    }

    private let file: String
    /// Those that are still to be read.
    private var lines: ArraySlice<Line> = []

    package static func parse(_ text: String, file: String) throws -> Schema {
        var parser = try SchemaParser(text, file: file)
        return try parser.schema()
    }

    private init(_ text: String, file: String) throws {
        self.file = file
        for (index, raw) in text.split(separator: "\n", omittingEmptySubsequences: false).enumerated() {
            let spaces = raw.prefix { $0 == " " }.count
            let words = raw.split(separator: " ").map(String.init)
            guard let first = words.first, !first.hasPrefix("#") else { continue }
            guard spaces % 4 == 0 else { throw SchemaError(file: file, line: index + 1, problem: "odd indentation") }
            lines.append(Line(number: index + 1, depth: spaces / 4, words: words))
        }
    }

    private func failure(_ line: Line, _ problem: String) -> SchemaError {
        SchemaError(file: file, line: line.number, problem: problem)
    }

    private mutating func schema() throws -> Schema {
        guard let head = lines.popFirst() else { throw SchemaError(file: file, line: 0, problem: "empty file") }
        var heads: [String: Line] = [:]
        while let line = lines.first, line.depth == 0, line.words.count > 1 {
            heads[line.words[0]] = lines.removeFirst()
        }
        guard let versionsLine = heads["versions"],
            let versions = Self.span(versionsLine.words[1], within: VersionSpan(first: 0, last: .max))
        else { throw failure(head, "no versions") }
        guard let flexibleLine = heads["flexible"] else { throw failure(head, "no flexible") }
        let flexibleWord = flexibleLine.words[1]
        let firstFlexible = flexibleWord == "never" ? nil : Self.span(flexibleWord, within: versions)?.first
        if firstFlexible == nil, flexibleWord != "never" { throw failure(flexibleLine, "bad flexible") }

        let words = head.words
        let kind: Schema.Kind
        switch words[0] {
        case "api":
            guard words.count == 3, let key = Int(words[2]) else { throw failure(head, "api NAME KEY") }
            kind = .api(key: key, listeners: Array(heads["listeners"]?.words.dropFirst() ?? []))
        case "metadata":
            guard words.count == 3, let type = Int(words[2]) else { throw failure(head, "metadata NAME TYPE") }
            kind = .metadata(type: type)
        case "coordinator":
            guard words.count == 4, let type = Int(words[3]) else {
                throw failure(head, "coordinator FAMILY NAME TYPE")
            }
            kind = .coordinator(family: words[1], type: type)
        case "data":
            guard words.count == 2 else { throw failure(head, "data NAME") }
            kind = .data
        default: throw failure(head, "unknown kind '\(words[0])'")
        }

        let name = words[words[0] == "coordinator" ? 2 : 1]
        var schema = Schema(name: name, kind: kind, versions: versions, firstFlexible: firstFlexible, messages: [])
        schema.isInUse = heads["swift"]?.words[1] != "none"
        while let line = lines.popFirst() { schema.messages.append(try section(line, of: schema)) }
        return schema
    }

    private mutating func section(_ line: Line, of schema: Schema) throws -> Message {
        guard line.depth == 0, line.words.count == 1 else { throw failure(line, "expected a section") }
        let part: (ending: String, role: Message.Role) =
            switch (line.words[0], schema.kind) {
            case ("request", .api): ("Request", .request)
            case ("response", .api): ("Response", .response)
            case ("key", .coordinator): ("Key", .coordinatorKey)
            case ("value", .coordinator): ("Value", .coordinatorValue)
            case ("body", .metadata): ("", .metadataRecord)
            case ("body", .data): ("", .data)
            default: throw failure(line, "section '\(line.words[0])' does not fit")
            }
        var message = Message(
            name: schema.name + part.ending, role: part.role, versions: schema.versions,
            firstFlexible: schema.firstFlexible, fields: [], structures: [])
        if part.role == .coordinatorKey {
            message.versions = VersionSpan(first: 0, last: 0)
            message.firstFlexible = nil
        }
        message.fields = try fields(depth: 1, versions: message.versions, into: &message)
        try check(message, line)
        return message
    }

    private mutating func fields(depth: Int, versions: VersionSpan, into message: inout Message) throws -> [Field] {
        var fields: [Field] = []
        while lines.first?.depth == depth {
            let line = lines.removeFirst()
            guard line.words.count >= 2 else { throw failure(line, "a field needs a type") }
            if line.words[0] == "struct" {
                try define(line.words[1], at: line, versions: message.versions, into: &message)
                continue
            }
            let field = try field(line, within: versions)
            if let next = lines.first, next.depth > depth {
                guard let name = Self.structureName(field.type) else { throw failure(line, "not a struct") }
                try define(name, at: line, versions: field.versions, into: &message)
            }
            fields.append(field)
        }
        if let next = lines.first, next.depth > depth { throw failure(next, "too deep") }
        return fields
    }

    private mutating func define(
        _ name: String, at line: Line, versions: VersionSpan, into message: inout Message
    ) throws {
        guard message.structure(named: name) == nil else { throw failure(line, "struct \(name) is defined twice") }
        let position = message.structures.count
        message.structures.append(Structure(name: name, versions: versions, fields: []))
        message.structures[position].fields = try fields(depth: line.depth + 1, versions: versions, into: &message)
    }

    private func field(_ line: Line, within versions: VersionSpan) throws -> Field {
        let typeWords = line.words[1].split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
        var field = Field(name: line.words[0], type: Self.type(String(typeWords[0])), versions: versions)
        var rest = line.words.dropFirst(2)
        while let word = rest.popFirst() {
            if word == "~" {
                field.isIgnorable = true
            } else if word == "rigid" {
                field.isRigid = true
            } else if word.hasPrefix("#"), let tag = Int(word.dropFirst()) {
                field.tag = tag
            } else if word == "=", rest.count == 1 {
                field.defaultText = rest.popFirst()
            } else if let span = Self.span(word, within: versions) {
                field.versions = span
            } else {
                throw failure(line, "cannot read '\(word)'")
            }
        }
        if let nullWord = typeWords.dropFirst().first.map(String.init) {
            field.nullable = nullWord.isEmpty ? field.versions : Self.span(nullWord, within: field.versions)
            guard let nullable = field.nullable, nullable.last == field.versions.last else {
                throw failure(line, "bad versions of null")
            }
        }
        return field
    }

    private static func type(_ word: String) -> FieldType {
        if word.hasPrefix("["), word.hasSuffix("]") { return .array(type(String(word.dropFirst().dropLast()))) }
        return Primitive(rawValue: word).map(FieldType.primitive) ?? .structure(word)
    }

    private static func structureName(_ type: FieldType) -> String? {
        switch type {
        case .primitive: nil
        case .structure(let name): name
        case .array(let element): structureName(element)
        }
    }

    /// `3..5`, `3..`, `..5`; nil when it is none of these or leaves `limits`.
    private static func span(_ word: String, within limits: VersionSpan) -> VersionSpan? {
        guard let dots = word.firstRange(of: "..") else { return nil }
        let first = word[..<dots.lowerBound]
        let last = word[dots.upperBound...]
        guard let first = first.isEmpty ? limits.first : Int16(first),
            let last = last.isEmpty ? limits.last : Int16(last)
        else { return nil }
        return first <= last && limits.contains(first) && limits.contains(last)
            ? VersionSpan(first: first, last: last) : nil
    }

    /// What the generated code relies on.
    private func check(_ message: Message, _ line: Line) throws {
        for (owner, fields) in [(message.name, message.fields)] + message.structures.map({ ($0.name, $0.fields) }) {
            let tags = fields.compactMap(\.tag).sorted()
            guard Set(tags).count == tags.count else { throw failure(line, "\(owner) uses a tag twice") }
            for field in fields {
                if let name = Self.structureName(field.type), message.structure(named: name) == nil {
                    throw failure(line, "\(owner).\(field.name): no struct \(name)")
                }
                if field.tag != nil, !message.isFlexible(field.versions.first) {
                    throw failure(line, "\(owner).\(field.name) is tagged in a version that is not flexible")
                }
            }
        }
    }
}
