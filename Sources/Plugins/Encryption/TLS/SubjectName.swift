import NIOSSL
import SwiftASN1

/// The name a certificate is for, as Java and so Kafka writes it (RFC 2253): mapping rules and ACLs are made for that.
enum SubjectName {
    /// The attributes with a word of their own; all others are written as numbers.
    private static let words: [ASN1ObjectIdentifier: String] = [
        [2, 5, 4, 3]: "CN", [2, 5, 4, 6]: "C", [2, 5, 4, 7]: "L", [2, 5, 4, 8]: "ST", [2, 5, 4, 9]: "STREET",
        [2, 5, 4, 10]: "O", [2, 5, 4, 11]: "OU", [0, 9, 2342, 19_200_300, 100, 1, 25]: "DC",
        [0, 9, 2342, 19_200_300, 100, 1, 1]: "UID",
    ]

    /// Nil for one that cannot be read.
    static func text(of certificate: NIOSSLCertificate) -> String? {
        guard let names = CertificateFields(certificate)?.subjectParts else { return nil }
        return names.reversed().map { name in
            (name.children ?? []).map(text).joined(separator: "+")
        }.joined(separator: ",")
    }

    private static func text(_ attribute: ASN1Node) -> String {
        guard let parts = attribute.children, parts.count == 2, let type = attribute.leadingName
        else { return "#" + attribute.encodedBytes.map(hex).joined() }
        // What is no text, or in an encoding of old, is written byte by byte, so that no two names look the same.
        guard let word = words[type], case .primitive(let value) = parts[1].content,
            [.utf8String, .printableString, .teletexString, .ia5String].contains(parts[1].identifier),
            let text = String(validating: value, as: UTF8.self)
        else { return "\(words[type] ?? "\(type)")=#" + parts[1].encodedBytes.map(hex).joined() }
        return "\(word)=\(escaped(text))"
    }

    private static func hex(_ byte: UInt8) -> String {
        (byte < 16 ? "0" : "") + String(byte, radix: 16)
    }

    private static func escaped(_ value: String) -> String {
        var text = ""
        let characters = Array(value.unicodeScalars)
        let first = characters.firstIndex { $0 != " " } ?? characters.count
        let last = characters.lastIndex { $0 != " " } ?? 0
        for (index, character) in characters.enumerated() {
            let isOuterBlank = index < first || index > last
            if isOuterBlank || ",=+<>#;\"\\".unicodeScalars.contains(character) { text.append("\\") }
            text.unicodeScalars.append(character)
        }
        return text
    }
}
