package import BrokerPrimitives

/// What can stand in an array or be a struct inside a message.
package protocol WireElement: Sendable {
    /// A lower bound, at least 1, for the encoded size in any version. Bounds the count an array may claim.
    static var minimumByteCount: Int { get }

    init(from reader: inout WireReader, version: Int16, flexible: Bool) throws(WireError)
    func encode(to writer: inout WireWriter, version: Int16, flexible: Bool) throws(WireError)
}

extension WireElement where Self: FixedWidthInteger & BitwiseCopyable {
    package static var minimumByteCount: Int { MemoryLayout<Self>.size }

    package init(from reader: inout WireReader, version: Int16, flexible: Bool) throws(WireError) {
        self = try reader.load("")
    }

    package func encode(to writer: inout WireWriter, version: Int16, flexible: Bool) throws(WireError) {
        writer.store(self)
    }
}

extension Int8: WireElement {}
extension Int32: WireElement {}
extension Int64: WireElement {}

extension String: WireElement {
    package static var minimumByteCount: Int { 1 }

    package init(from reader: inout WireReader, version: Int16, flexible: Bool) throws(WireError) {
        self = try reader.string("", flexible: flexible)
    }

    package func encode(to writer: inout WireWriter, version: Int16, flexible: Bool) throws(WireError) {
        try writer.string(self, "", flexible: flexible)
    }
}

extension KafkaUUID: WireElement {
    package static var minimumByteCount: Int { 16 }

    package init(from reader: inout WireReader, version: Int16, flexible: Bool) throws(WireError) {
        self = try reader.uuid("")
    }

    package func encode(to writer: inout WireWriter, version: Int16, flexible: Bool) throws(WireError) {
        writer.uuid(self)
    }
}
