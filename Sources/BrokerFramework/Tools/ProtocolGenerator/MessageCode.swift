/// Writes the Swift of one message: its structs, and how they are read and written.
struct MessageCode {
    let schema: Schema
    let message: Message

    private var versions: VersionSpan { message.versions }
    private var everFlexible: Bool { message.firstFlexible != nil }
    private var alwaysFlexible: Bool { message.firstFlexible == versions.first }

    /// Whether tagged fields that the schema does not know are kept: records may come from newer brokers, and are written
    /// again. Requests and answers are not.
    private var keepsUnknownTags: Bool {
        if case .api = schema.kind { false } else { everFlexible }
    }

    /// What stands for "this version is flexible" inside the methods.
    private var flexible: String { everFlexible ? (alwaysFlexible ? "true" : "flexible") : "false" }

    func emit(to code: inout CodeWriter) {
        let structure = Structure(name: message.name, versions: versions, fields: message.fields)
        code.line("/// \(documentation)")
        code.block("public struct \(message.name): \(conformance)\(isEquatable(structure) ? ", Equatable" : "")") {
            code in
            properties(structure, to: &code)
            for inner in message.structures {
                code.line()
                code.line("/// Part of `\(message.name)`.")
                code.block("public struct \(inner.name): Sendable\(isEquatable(inner) ? ", Equatable" : "")") {
                    properties(inner, to: &$0)
                }
            }
            code.line()
            statics(to: &code)
        }
        code.line()
        code.block("extension \(message.name)") { code in
            coding(structure, access: "public", to: &code)
        }
        for inner in message.structures {
            code.line()
            code.block("extension \(message.name).\(inner.name): WireElement") { code in
                code.line("package static var minimumByteCount: Int { \(minimumByteCount(inner)) }")
                code.line()
                coding(inner, access: "package", to: &code)
            }
        }
    }

    private var documentation: String {
        let span =
            versions.first == versions.last
            ? "version \(versions.first)" : "versions \(versions.first) to \(versions.last)"
        return switch (message.role, schema.kind) {
        case (.request, .api(let key, _)): "A request of API \(key), \(schema.name): \(span)."
        case (.response, .api(let key, _)): "The response of API \(key), \(schema.name): \(span)."
        case (.metadataRecord, .metadata(let type)): "Metadata record of type \(type): \(span)."
        case (.coordinatorKey, .coordinator(let family, let type)):
            "The key of a \(family) coordinator's record of type \(type)."
        case (.coordinatorValue, .coordinator(let family, let type)):
            "The value of a \(family) coordinator's record of type \(type): \(span)."
        default: "\(message.name): \(span)."
        }
    }

    private var conformance: String {
        switch message.role {
        case .request: "WireRequest"
        case .response: "WireResponse"
        case .metadataRecord: "WireMetadataRecord"
        case .coordinatorKey: "WireCoordinatorKey"
        case .coordinatorValue, .data: "WireMessage"
        }
    }

    private func statics(to code: inout CodeWriter) {
        code.line("public static var messageName: String { \"\(message.name)\" }")
        code.line("public static var validVersions: ClosedRange<Int16> { \(versions.first)...\(versions.last) }")
        switch schema.kind {
        case .api:
            if message.role == .request { code.line("public typealias Response = \(schema.name)Response") }
            code.line("public static var apiKey: APIKey { .\(Names.member(schema.name)) }")
        case .metadata(let type): code.line("public static var recordType: UInt32 { \(type) }")
        case .coordinator(_, let type) where message.role == .coordinatorKey:
            code.line("public static var recordType: Int16 { \(type) }")
            code.line("public typealias Value = \(schema.name)Value")
        default: break
        }
    }

    private func codes(_ structure: Structure) -> [FieldCode] {
        structure.fields.map { FieldCode(field: $0, message: message, enclosing: structure.versions) }
    }

    private func properties(_ structure: Structure, to code: inout CodeWriter) {
        let fields = codes(structure)
        for field in fields {
            if let note = note(field) { code.line("/// \(note)") }
            code.line("public var \(Names.escaped(field.property)): \(field.declaredType)")
        }
        if keepsUnknownTags { code.line("public var unknownTaggedFields: [UnknownTaggedField]") }
        var parameters = fields.map { "\(Names.escaped($0.property)): \($0.declaredType) = \($0.defaultValue)" }
        if keepsUnknownTags { parameters.append("unknownTaggedFields: [UnknownTaggedField] = []") }
        guard let last = parameters.last else { return code.line("public init() {}") }
        code.line()
        code.indented(below: "public init(", lines: parameters.dropLast().map { $0 + "," } + [last])
        code.block(")") { code in
            for field in fields { code.line("self.\(field.property) = \(Names.escaped(field.property))") }
            if keepsUnknownTags { code.line("self.unknownTaggedFields = unknownTaggedFields") }
        }
        if isEquatable(structure) { equality(structure, to: &code) }
    }

    /// Records are compared where they are kept. Of requests and answers only what a tagged field leaves out if it is as
    /// always.
    private func isEquatable(_ structure: Structure) -> Bool {
        guard case .api = schema.kind else { return true }
        let fields = message.fields + message.structures.flatMap(\.fields)
        return fields.contains { $0.tag != nil && $0.nullable == nil && $0.type == .structure(structure.name) }
    }

    /// The same as the compiler would make, but never inlined: inside each other and inside arrays these would grow to a
    /// quarter of the module.
    private func equality(_ structure: Structure, to code: inout CodeWriter) {
        var names = codes(structure).map(\.property)
        if keepsUnknownTags { names.append("unknownTaggedFields") }
        code.line()
        code.line("@inline(never)")
        code.block("public static func == (left: Self, right: Self) -> Bool") { code in
            for name in names { code.line("if left.\(name) != right.\(name) { return false }") }
            code.line("return true")
        }
    }

    /// What the type does not say about a field.
    private func note(_ field: FieldCode) -> String? {
        var parts: [String] = []
        let span = field.field.versions
        if field.presence != nil {
            parts.append(
                span.first == span.last
                    ? "Version \(span.first)"
                    : span.last == versions.last
                        ? "Versions \(span.first) and later" : "Versions \(span.first) to \(span.last)")
        }
        if let nullable = field.field.nullable, nullable != span { parts.append("null from version \(nullable.first)") }
        if field.presence != nil, field.field.isIgnorable { parts.append("otherwise dropped") }
        if let tag = field.field.tag { parts.append("tag \(tag)") }
        return parts.isEmpty ? nil : Names.capitalized(parts.joined(separator: ", ")) + "."
    }

    // MARK: Reading and writing

    private func coding(_ structure: Structure, access: String, to code: inout CodeWriter) {
        let isMessage = access == "public"
        let signature = isMessage ? "version: Int16" : "version: Int16, flexible: Bool"
        func method(_ head: String, to code: inout CodeWriter, _ body: (inout CodeWriter) -> Void) {
            if !isMessage { code.line("@inline(never)") }
            code.block("\(access) \(head), \(signature)) throws(WireError)") { code in
                if isMessage, !alwaysFlexible, let first = message.firstFlexible {
                    code.line("let flexible = version >= \(first)")
                }
                body(&code)
            }
        }
        method("init(from reader: inout WireReader", to: &code) { reading(structure, to: &$0) }
        code.line()
        method("func encode(to writer: inout WireWriter", to: &code) { writing(structure, to: &$0) }
    }

    private func whenFlexible(_ code: inout CodeWriter, _ body: (inout CodeWriter) -> Void) {
        guard everFlexible else { return }
        if alwaysFlexible { body(&code) } else { code.block("if flexible", body) }
    }

    private static func tagged(_ fields: [FieldCode]) -> [(tag: Int, field: FieldCode)] {
        fields.compactMap { field in field.field.tag.map { ($0, field) } }
    }

    private func reading(_ structure: Structure, to code: inout CodeWriter) {
        let fields = codes(structure)
        for field in fields {
            var value = field.defaultValue
            if field.field.tag == nil {
                let read = field.read(flexible)
                value = "try " + (field.presence.map { "\($0) ? \(read) : \(value)" } ?? read)
            }
            code.line("self.\(field.property) = \(value)")
        }
        if keepsUnknownTags { code.line("self.unknownTaggedFields = []") }
        let tagged = Self.tagged(fields)
        whenFlexible(&code) { code in
            guard !tagged.isEmpty else {
                return code.line(
                    keepsUnknownTags
                        ? "try reader.unknownTags(into: &self.unknownTaggedFields)" : "try reader.skipTags()")
            }
            code.line("var tags = try reader.beginTags()")
            code.block("while let tag = try reader.nextTag(&tags)") { code in
                code.line("switch tag {")
                for (tag, field) in tagged {
                    let guardClause = field.presence.map { " where \($0)" } ?? ""
                    let read = "self.\(field.property) = try \(field.read("true"))"
                    code.indented(below: "case \(tag)\(guardClause):", lines: [read])
                }
                let keep = "self.unknownTaggedFields.append(try reader.unknownTag(tag))"
                code.indented(below: "default:", lines: [keepsUnknownTags ? keep : "reader.skipTag()"])
                code.line("}")
                code.line("try reader.endTag(&tags)")
            }
        }
    }

    private func writing(_ structure: Structure, to code: inout CodeWriter) {
        let fields = codes(structure)
        for field in fields {
            let refusal = "throw WireWriter.unrepresentable(\(field.label))"
            if field.field.tag != nil {
                guard field.presence != nil, !field.field.isIgnorable else { continue }
                code.block("if \(field.absence), \(field.differsFromDefault)") { $0.line(refusal) }
            } else if let presence = field.presence {
                if field.field.isIgnorable {
                    code.block("if \(presence)") { field.write(flexible, to: &$0) }
                } else {
                    code.indented(below: "if \(presence) {") { field.write(flexible, to: &$0) }
                    code.block("} else if \(field.differsFromDefault)") { $0.line(refusal) }
                }
            } else {
                field.write(flexible, to: &code)
            }
        }
        let tagged = Self.tagged(fields).sorted { $0.tag < $1.tag }
        let body: (inout CodeWriter) -> Void = { code in
            guard !tagged.isEmpty else {
                return code.line(
                    keepsUnknownTags ? "try writer.unknownTags(self.unknownTaggedFields)" : "writer.noTags()")
            }
            code.line("var tags = writer.beginTags()")
            for (tag, field) in tagged {
                let presence = field.presence.map { "\($0), " } ?? ""
                code.block("if \(presence)\(field.differsFromDefault)") { code in
                    if keepsUnknownTags {
                        code.line("try writer.unknownTags(self.unknownTaggedFields, below: \(tag), &tags)")
                    }
                    code.line("let mark = writer.beginTag(\(tag), &tags)")
                    field.write("true", to: &code)
                    code.line("writer.endTag(mark)")
                }
            }
            code.line("try writer.endTags(&tags\(keepsUnknownTags ? ", self.unknownTaggedFields" : ""))")
        }
        guard keepsUnknownTags, !alwaysFlexible else { return whenFlexible(&code, body) }
        code.indented(below: "if flexible {", body)
        code.block("} else if !self.unknownTaggedFields.isEmpty") {
            $0.line("throw WireWriter.unrepresentable(\"tagged fields\")")
        }
    }

    private func minimumByteCount(_ structure: Structure) -> Int {
        let own = codes(structure).reduce(0) { sum, field in
            sum + field.minimumByteCount { name in message.structure(named: name).map(minimumByteCount) ?? 0 }
        }
        return max(1, own + (message.isFlexible(structure.versions.first) ? 1 : 0))
    }
}
