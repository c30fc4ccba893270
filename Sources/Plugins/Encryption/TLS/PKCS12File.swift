import Crypto
import CryptoExtras
import NIOSSL
import SwiftASN1

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// What is in a PKCS #12 file, as `keytool` and `openssl pkcs12` make them (RFC 7292).
///
/// BoringSSL's own door to that format ends the process where there is no key, or none that fits a certificate. The file's checksum
/// is not looked at: whoever can alter the file can as well put another in its place.
struct PKCS12File {
    private(set) var certificates: [NIOSSLCertificate] = []
    private(set) var key: NIOSSLPrivateKey?
    private var entries: [NIOSSLCertificate] = []
    /// Where the key's own certificate is; Java writes entries in any order.
    private var own = 0

    /// The key's certificate and its issuers.
    var chain: [NIOSSLCertificate] {
        var chain: [NIOSSLCertificate] = []
        for next in certificates[own...] + certificates[..<own].filter({ !entries.contains($0) })
        where !chain.contains(next) {
            // The file may be the trust store, too, and Java takes no more than ten.
            let isIssuer = chain.last.map { CertificateFields($0)?.issuer == CertificateFields(next)?.subject } ?? true
            if isIssuer || !entries.contains(next) { chain.append(next) }
        }
        return chain
    }

    /// Those that are not there only as the issuers of a key's certificate, whom Java does not trust either.
    var trusted: [NIOSSLCertificate] { key == nil ? certificates : entries }

    /// - Throws: `ParseError.oldEncryption` for what cannot be read here; other errors for nonsense or a wrong password.
    init(_ bytes: [UInt8], password: String) throws {
        // The version, what is in the file, and the checksum.
        let safes = try DER.parse(Self.content(of: try DER.parse(bytes).child(1)))
        for safe in try safes.parts {
            for bag in try DER.parse(Self.content(of: safe, password)).parts { try take(bag, password) }
        }
    }

    private mutating func take(_ bag: ASN1Node, _ password: String) throws {
        let value = try bag.child(1).child(0)
        switch try bag.child(0).identifier {
        case .certBag where try value.child(0).identifier == .x509Certificate:
            let certificate = try NIOSSLCertificate(bytes: Array(value.child(1).child(0).octets), format: .der)
            certificates.append(certificate)
            for attribute in (try? bag.child(2).parts) ?? [] {
                let name: ASN1ObjectIdentifier = try attribute.child(0).identifier
                if name == .localKeyID { own = certificates.count - 1 }
                if name == .localKeyID || name == .trustedKeyUsage { return entries.append(certificate) }
            }
        case .keyBag: key = try NIOSSLPrivateKey(bytes: Array(value.encodedBytes), format: .der)
        case .shroudedKeyBag:
            let text = Data(value.encodedBytes).base64EncodedString(options: .lineLength64Characters)
            let pem = "-----BEGIN ENCRYPTED PRIVATE KEY-----\n\(text)\n-----END ENCRYPTED PRIVATE KEY-----\n"
            key = try NIOSSLPrivateKey(pem: Array(pem.utf8), password: password)
        default: break
        }
    }

    /// What a part has, decrypted where need be (RFC 5652).
    private static func content(of part: ASN1Node, _ password: String = "") throws -> ArraySlice<UInt8> {
        switch try part.child(0).identifier {
        case .data: return try part.child(1).child(0).octets
        case .encryptedData:
            let encrypted = try part.child(1).child(0).child(1)
            return try decrypt(encrypted.child(2).octets, by: encrypted.child(1), password)
        default: throw ParseError.unknown
        }
    }

    /// PBES2 with AES (RFC 8018), which is what is usual since Java 17 and OpenSSL 3.
    private static func decrypt(
        _ bytes: ArraySlice<UInt8>, by algorithm: ASN1Node, _ password: String
    ) throws -> ArraySlice<UInt8> {
        guard try algorithm.child(0).identifier == .pbes2 else { throw ParseError.oldEncryption }
        let (derivation, cipher) = (try algorithm.child(1).child(0), try algorithm.child(1).child(1))
        let parameters = try derivation.child(1)
        let keyLengths: [ASN1ObjectIdentifier: Int] = [.aes128: 16, .aes192: 24, .aes256: 32]
        let hashes: [ASN1ObjectIdentifier: KDF.Insecure.PBKDF2.HashFunction] = [
            .hmacSHA1: .insecureSHA1, .hmacSHA256: .sha256, .hmacSHA384: .sha384, .hmacSHA512: .sha512,
        ]
        // The last is left out where it is SHA-1; before it may stand the key's length.
        let hash = try parameters.parts.last?.leadingName ?? .hmacSHA1
        let rounds = try Int(derEncoded: parameters.child(1))
        guard let length = keyLengths[try cipher.child(0).identifier], let function = hashes[hash],
            (1...10_000_000).contains(rounds)
        else { throw ParseError.unknown }
        let key = try KDF.Insecure.PBKDF2.deriveKey(
            from: Array(password.utf8), salt: parameters.child(0).octets, using: function, outputByteCount: length,
            unsafeUncheckedRounds: rounds)
        return Array(try AES._CBC.decrypt(bytes, using: key, iv: .init(ivBytes: cipher.child(1).octets)))[...]
    }

    enum ParseError: Error {
        case unknown
        case oldEncryption
    }
}

extension ASN1Node {
    fileprivate var parts: [ASN1Node] {
        get throws {
            guard let children else { throw PKCS12File.ParseError.unknown }
            return children
        }
    }

    fileprivate func child(_ index: Int) throws -> ASN1Node {
        let children = try parts
        guard index < children.count else { throw PKCS12File.ParseError.unknown }
        return children[index]
    }

    fileprivate var octets: ArraySlice<UInt8> {
        get throws {
            guard case .primitive(let bytes) = content else { throw PKCS12File.ParseError.unknown }
            return bytes
        }
    }

    fileprivate var identifier: ASN1ObjectIdentifier { get throws { try ASN1ObjectIdentifier(derEncoded: self) } }
}

extension ASN1ObjectIdentifier {
    fileprivate static let data: Self = [1, 2, 840, 113549, 1, 7, 1]
    fileprivate static let encryptedData: Self = [1, 2, 840, 113549, 1, 7, 6]
    fileprivate static let keyBag: Self = [1, 2, 840, 113549, 1, 12, 10, 1, 1]
    fileprivate static let shroudedKeyBag: Self = [1, 2, 840, 113549, 1, 12, 10, 1, 2]
    fileprivate static let certBag: Self = [1, 2, 840, 113549, 1, 12, 10, 1, 3]
    fileprivate static let x509Certificate: Self = [1, 2, 840, 113549, 1, 9, 22, 1]
    fileprivate static let localKeyID: Self = [1, 2, 840, 113549, 1, 9, 21]
    fileprivate static let trustedKeyUsage: Self = [2, 16, 840, 1, 113894, 746875, 1, 1]
    fileprivate static let pbes2: Self = [1, 2, 840, 113549, 1, 5, 13]
    fileprivate static let hmacSHA1: Self = [1, 2, 840, 113549, 2, 7]
    fileprivate static let hmacSHA256: Self = [1, 2, 840, 113549, 2, 9]
    fileprivate static let hmacSHA384: Self = [1, 2, 840, 113549, 2, 10]
    fileprivate static let hmacSHA512: Self = [1, 2, 840, 113549, 2, 11]
    fileprivate static let aes128: Self = [2, 16, 840, 1, 101, 3, 4, 1, 2]
    fileprivate static let aes192: Self = [2, 16, 840, 1, 101, 3, 4, 1, 22]
    fileprivate static let aes256: Self = [2, 16, 840, 1, 101, 3, 4, 1, 42]
}
