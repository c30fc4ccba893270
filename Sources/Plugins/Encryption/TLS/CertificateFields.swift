import NIOSSL
import SwiftASN1

/// What a certificate says (RFC 5280, section 4.1).
struct CertificateFields {
    /// The serial number, how it is signed, the issuer, the time, the subject, the key, and perhaps more.
    private let fields: [ASN1Node]

    /// Nil for one that cannot be read.
    init?(_ certificate: NIOSSLCertificate) {
        guard let all = (try? DER.parse(certificate.toDERBytes()))?.children?.first?.children else { return nil }
        // The version may be left out.
        fields = all.first?.identifier.tagClass == .contextSpecific ? Array(all.dropFirst()) : all
        guard fields.count > 5 else { return nil }
    }

    /// Whether it says that it may sign others (section 4.2.1.9). Version 1 cannot say so, and may be a single client's.
    var isAuthority: Bool {
        guard case .primitive(let value)? = entry([2, 5, 29, 19])?.children?.last?.content,
            let flag = (try? DER.parse(value))?.children?.first
        else { return false }
        return (try? Bool(derEncoded: flag)) == true
    }

    var issuer: ArraySlice<UInt8> { fields[2].encodedBytes }
    var subject: ArraySlice<UInt8> { fields[4].encodedBytes }
    var subjectParts: [ASN1Node]? { fields[4].children }

    /// Whether it sets conditions for the policies of its chain (section 4.2.1.11).
    var constrainsPolicies: Bool { entry([2, 5, 29, 36]) != nil }

    /// Why somebody else could pass for its owner, as the rest of a sentence; nil if nobody could.
    var weakness: String? {
        // One that has signed itself is known by all of its bytes.
        if let name = fields[1].leadingName, Self.bySHA1.contains(name), issuer != subject {
            return "is signed with SHA-1"
        }
        guard let key = fields[5].children, key.first?.leadingName == Self.rsa,
            case .primitive(let bits)? = key.last?.content,
            case .primitive(let modulus)? = (try? DER.parse(bits.dropFirst()))?.children?.first?.content
        else { return nil }
        // As in Java. The number has a bit for its sign.
        return modulus.count <= 128 ? "has an RSA key of fewer than 1024 bits" : nil
    }

    private static let rsa: ASN1ObjectIdentifier = [1, 2, 840, 113549, 1, 1, 1]
    /// With RSA, by two names, and with elliptic curves.
    private static let bySHA1: [ASN1ObjectIdentifier] = [
        [1, 2, 840, 113549, 1, 1, 5], [1, 3, 14, 3, 2, 29], [1, 2, 840, 10045, 4, 1],
    ]

    /// The extension of a name.
    private func entry(_ name: ASN1ObjectIdentifier) -> ASN1Node? {
        let entries: [ASN1Node] = fields.dropFirst(6).last?.children?.first?.children ?? []
        return entries.first { $0.leadingName == name }
    }
}

extension ASN1Node {
    var children: [ASN1Node]? {
        guard case .constructed(let nodes) = content else { return nil }
        return Array(nodes)
    }

    /// What an extension, an attribute or an algorithm begins with.
    var leadingName: ASN1ObjectIdentifier? {
        guard let first = children?.first else { return nil }
        return try? ASN1ObjectIdentifier(derEncoded: first)
    }
}
