/// Writes the files that list all messages: `APIKey`, the record families, the registry.
struct IndexCode {
    private typealias API = (schema: Schema, key: Int, listeners: [String])

    let schemas: [Schema]

    func apiKey(to code: inout CodeWriter) {
        let apis = schemas.compactMap { schema -> API? in
            guard case .api(let key, let listeners) = schema.kind else { return nil }
            return (schema, key, listeners)
        }
        code.line("/// The APIs of the Kafka protocol that have a valid version.")
        code.block("public enum APIKey: Int16, CaseIterable, Sendable") { code in
            for api in apis { code.line("case \(Names.member(api.schema.name)) = \(api.key)") }
        }
        code.line()
        code.block("extension APIKey") { code in
            func table(_ head: String, _ documentation: String, _ value: @escaping (API) -> String) {
                code.line("/// \(documentation)")
                code.block("public var \(head)", switching: "self") { code in
                    for api in apis { code.line("case .\(Names.member(api.schema.name)): \(value(api))") }
                }
            }
            table("name: String", "Kafka's name.") { "\"\($0.schema.name)\"" }
            code.line()
            table("firstVersion: Int16", "The oldest version.") { "\($0.schema.versions.first)" }
            code.line()
            table("lastVersion: Int16", "The newest version.") { "\($0.schema.versions.last)" }
            code.line()
            table("firstFlexibleVersion: Int16?", "The first version with compact lengths and tagged fields.") { api in
                api.schema.firstFlexible.map(String.init) ?? "nil"
            }
            code.line()
            table("listeners: Listeners", "Which listeners of a KRaft cluster answer this API.") { api in
                let list = api.listeners.sorted().map { ".\($0)" }.joined(separator: ", ")
                return "[\(list)]"
            }
        }
    }

    func metadataRecord(to code: inout CodeWriter) {
        let records = schemas.compactMap { schema -> (name: String, member: String)? in
            guard case .metadata = schema.kind else { return nil }
            let stem = schema.name.hasSuffix("Record") ? String(schema.name.dropLast(6)) : schema.name
            return (schema.name, Names.member(stem))
        }
        code.line("/// Any record of the metadata log.")
        code.block("public enum MetadataRecord: Equatable, Sendable") { code in
            for record in records { code.line("case \(record.member)(\(record.name))") }
        }
        code.line()
        code.block("extension MetadataRecord") { code in
            code.line("/// The record inside.")
            code.block("public var content: any WireMetadataRecord", switching: "self") { code in
                for record in records { code.line("case .\(record.member)(let record): record") }
            }
            code.line()
            code.line("/// The type to decode for a record type's number, or nil when there is none.")
            code.block(
                "package static func type(_ number: UInt32) -> (any WireMetadataRecord.Type)?", switching: "number"
            ) { code in
                for record in records { code.line("case \(record.name).recordType: \(record.name).self") }
                code.line("default: nil")
            }
            code.line()
            code.block(
                "package init?(type number: UInt32, version: Int16, from reader: inout WireReader) throws(WireError)",
                switching: "number"
            ) { code in
                for record in records {
                    let read = "self = .\(record.member)(try \(record.name)(from: &reader, version: version))"
                    code.indented(below: "case \(record.name).recordType:", lines: [read])
                }
                code.line("default: return nil")
            }
        }
    }

    func coordinatorRecord(family: String, type: String, to code: inout CodeWriter) {
        let records = schemas.compactMap { schema -> (stem: String, member: String)? in
            guard case .coordinator(family, _) = schema.kind else { return nil }
            return (schema.name, Names.member(schema.name))
        }
        code.line("/// Any record of a \(family) coordinator; a value of nil deletes what the key names.")
        code.block("public enum \(type): Equatable, Sendable") { code in
            for record in records { code.line("case \(record.member)(\(record.stem)Key, \(record.stem)Value?)") }
            code.line("/// A record of a type this version does not know.")
            code.line("case unknown(type: Int16)")
        }
        code.line()
        code.block("extension \(type): WireCoordinatorRecord") { code in
            code.block("public init(key: ByteBuffer, value: ByteBuffer?) throws(WireError)") { code in
                code.line("let type = try CoordinatorRecordFrame.recordType(ofKey: key)")
                code.line("switch type {")
                for record in records {
                    code.indented(below: "case \(record.stem)Key.recordType:") {
                        $0.indented(below: "self = .\(record.member)(") {
                            $0.line("try CoordinatorRecordFrame.decodeKey(\(record.stem)Key.self, key),")
                            $0.line("try CoordinatorRecordFrame.decodeValue(\(record.stem)Value.self, value))")
                        }
                    }
                }
                code.line("default: self = .unknown(type: type)")
                code.line("}")
            }
            code.line()
            code.block("public func encodedKey() throws(WireError) -> ByteBuffer", switching: "self") { code in
                for record in records {
                    code.line("case .\(record.member)(let key, _): try CoordinatorRecordFrame.encodeKey(key)")
                }
                code.line("case .unknown(let type): throw CoordinatorRecordFrame.unknownType(type)")
            }
            code.line()
            code.block("public func encodedValue(version: Int16) throws(WireError) -> ByteBuffer?", switching: "self") {
                code in
                for record in records {
                    let write = "try CoordinatorRecordFrame.encodeValue(value, version: version)"
                    code.indented(below: "case .\(record.member)(_, let value):", lines: [write])
                }
                code.line("case .unknown(let type): throw CoordinatorRecordFrame.unknownType(type)")
            }
        }
    }

    func registry(to code: inout CodeWriter) {
        code.line("/// Every message, for tools that treat them all alike.")
        code.block("public enum WireRegistry") { code in
            let types = schemas.flatMap(\.messages).map { "\($0.name).self," }
            code.indented(below: "public static let messages: [any WireMessage.Type] = [", lines: types)
            code.line("]")
        }
    }

    func throttledResponses(to code: inout CodeWriter) {
        for name in responses(with: "ThrottleTimeMs") { code.line("extension \(name): ThrottledResponse {}") }
    }

    func topLevelErrorResponses(to code: inout CodeWriter) {
        for name in responses(with: "ErrorCode") {
            code.block("extension \(name): TopLevelErrorResponse") {
                $0.line("public init(topLevelError: ErrorCode) { self.init(errorCode: topLevelError) }")
                guard responses(with: "ErrorMessage").contains(name) else { return }
                $0.block("public init(_ error: KafkaError)") {
                    $0.line("self.init(errorCode: error.code, errorMessage: error.code == .none ? nil : error.message)")
                }
            }
        }
    }

    private func responses(with field: String) -> [String] {
        schemas.flatMap(\.messages).filter { $0.role == .response && $0.fields.map(\.name).contains(field) }.map(\.name)
    }
}
