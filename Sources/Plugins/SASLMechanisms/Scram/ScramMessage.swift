import Crypto

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The fields of a message: letters, each with a value, and commas between them.
struct ScramMessage {
    /// What a client adds whose user is a delegation token (KIP-48).
    static let tokenMark = "tokenauth=true"

    private var fields: [(name: Substring, value: Substring)] = []

    /// Nil if it is not of that form.
    init?(_ text: some StringProtocol) {
        for field in text.split(separator: ",", omittingEmptySubsequences: false) {
            guard let mark = field.firstIndex(of: "=") else { return nil }
            fields.append((Substring(field[..<mark]), Substring(field[field.index(after: mark)...])))
        }
    }

    /// The value of the field at `position`, if that has the name.
    func value(_ name: String, at position: Int) -> String? {
        guard position < fields.count, fields[position].name == name else { return nil }
        return String(fields[position].value)
    }

    /// The value of the last field, if that has the name.
    func last(_ name: String) -> String? { value(name, at: fields.count - 1) }

    static func base64(_ bytes: [UInt8]) -> String { Data(bytes).base64EncodedString() }

    static func bytes(base64 text: String) -> [UInt8]? { Data(base64Encoded: text).map { Array($0) } }

    /// 144 bits of chance, without commas.
    static func nonce() -> String {
        SymmetricKey(size: SymmetricKeySize(bitCount: 144)).withUnsafeBytes { base64(Array($0)) }
    }

    /// A name in which commas and equals signs are written as numbers.
    static func escaped(_ name: String) -> String {
        name.map { $0 == "=" ? "=3D" : $0 == "," ? "=2C" : String($0) }.joined()
    }

    /// Nil for a name that is not written so.
    static func name(escaped text: String) -> String? {
        let parts = text.split(separator: "=", omittingEmptySubsequences: false)
        var name = String(parts[0])
        for part in parts.dropFirst() {
            guard let sign = ["2C": ",", "3D": "="][part.prefix(2)] else { return nil }
            name += sign + part.dropFirst(2)
        }
        return name
    }
}
