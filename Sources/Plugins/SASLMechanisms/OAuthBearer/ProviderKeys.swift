import BrokerModel
import BrokerPluginAPI
import JWTKit
import NIOCore

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The keys that an identity provider signs tokens with (RFC 7517).
actor ProviderKeys {
    private let url: String
    private let authoritiesPath: String
    private var keys: [JWK]?
    /// Whoever waits for the answer that another has asked for; `nil` while nobody asks.
    private var waiting: [CheckedContinuation<Void, Never>]?
    private var searchedAt = Timestamp.min
    /// Strangers must not make the broker ask all the time.
    private static let millisecondsBetweenSearches: Int64 = 10_000

    /// `url` is `https://…`, `http://…` or `file:///…`.
    init(url: String, authoritiesPath: String) {
        self.url = url
        self.authoritiesPath = authoritiesPath
    }

    private struct KeySet: Decodable {
        /// Providers also have keys for other things, in forms that nobody here knows.
        struct Key: Decodable {
            private enum Field: CodingKey, CaseIterable { case use, kty, kid, alg, n, e, crv, x, y }
            let known: JWK?

            /// Providers leave fields empty, call the key's type its algorithm, and drop leading zeros.
            init(from decoder: any Decoder) throws {
                let container = try? decoder.container(keyedBy: Field.self)
                var fields: [String: String] = [:]
                for field in Field.allCases {
                    if let text = try? container?.decode(String.self, forKey: field), !text.isEmpty {
                        fields[field.stringValue] = text
                    }
                }
                if fields["alg"] == fields["kty"] { fields["alg"] = nil }
                if let size = ["P-256": 32, "P-384": 48, "P-521": 66][fields["crv"] ?? ""] {
                    for name in ["x", "y"] { fields[name] = fields[name].map { Self.padded($0, to: size) } }
                }
                let isForSigning = fields["use"] ?? "sig" == "sig"
                known = isForSigning ? try? JSONDecoder().decode(JWK.self, from: JSONEncoder().encode(fields)) : nil
            }

            private static func padded(_ number: String, to size: Int) -> String {
                let plain = number.replacing("-", with: "+").replacing("_", with: "/")
                let given = Data(base64Encoded: plain + String(repeating: "=", count: -plain.count & 3))
                // Java's numbers may have a byte for their sign.
                guard let bytes = given?.drop(while: { $0 == 0 }), bytes.count <= size
                else { return number }
                return (Data(count: size - bytes.count) + bytes).base64EncodedString()
            }
        }

        let keys: [Key]
    }

    /// A token's claims as they came: nobody reads them before the signature is known to be good.
    private struct Unread: JWTPayload {
        var text: Data

        func verify(using algorithm: some JWTAlgorithm) {}
    }

    /// Gives JWTKit no more of a token than is needed. It reads all of it before it has seen the signature, traps on large
    /// numbers in a header, and takes seconds for nested ones.
    private struct WaryDecoder: JWTJSONDecoder {
        private struct Header: Decodable {
            var alg: String
            var kid: String?
            var crit: [String]?
        }

        func decode<Value: Decodable>(_ type: Value.Type, from text: Data) throws -> Value {
            if let claims = Unread(text: text) as? Value { return claims }
            // To hash combining marks in a row takes quadratic time. They may be escaped; zeros are of UTF-16, which would hide them.
            let bytes = [UInt8](text)
            let (escape, u) = (UInt8(ascii: "\\"), UInt8(ascii: "u"))
            let unusualCount = zip(bytes, bytes.dropFirst()).count { $0 >= 0x80 || $0 == escape && $1 == u }
            guard !bytes.contains(0), unusualCount <= 128 else { throw TokenClaims.unreadable }
            guard type == JWTHeader.self else { return try JSONDecoder().decode(type, from: text) }
            // It is read again for each key that is tried, and thousands of items take longer than a signature.
            guard bytes.count(where: Array(",[{".utf8).contains) <= 64 else { throw TokenClaims.unreadable }
            let found = try JSONDecoder().decode(Header.self, from: text)
            var header = JWTHeader()
            (header.alg, header.kid) = (found.alg, found.kid)
            // Whoever does not know what it names there must not take the token (RFC 7515, 4.1.11).
            guard found.crit == nil, let header = header as? Value else { throw TokenClaims.unreadable }
            return header
        }
    }

    private let parser = DefaultJWTParser(jsonDecoder: WaryDecoder())

    func read() async throws {
        guard let url = URL(string: url) else { throw PluginError.reject("it is no address") }
        if url.isFileURL, !FileManager.default.isReadableFile(atPath: url.path) {
            throw PluginError.reject("the file is not there, or may not be read")
        }
        let text =
            url.isFileURL
            ? try Data(contentsOf: url)
            : Data(try await Download.document(at: url, trusting: authoritiesPath).readableBytesView)
        let found = try JSONDecoder().decode(KeySet.self, from: text)
        keys = found.keys.compactMap(\.known)
    }

    /// What a token says, if the provider has signed it. Its key may be so new that it has to be asked for.
    ///
    /// Read outside of the actor, which all listeners share.
    nonisolated func claims(of token: String, at time: Timestamp) async throws(PluginError) -> TokenClaims {
        guard let header = try? parser.parse(Array(token.utf8), as: Unread.self).header,
            let algorithm = header.alg.flatMap(JWK.Algorithm.init(rawValue:))
        else { throw TokenClaims.unreadable }
        guard let keys = await keys(including: header.kid, at: time) else {
            throw .retry("the identity provider's keys are not there yet")
        }
        for var key in keys where header.kid == nil || header.kid == key.keyIdentifier?.string {
            // Who sends a token chooses only what the key leaves open, and an RSA key is never taken for a password.
            guard key.algorithm ?? algorithm == algorithm else { continue }
            key.algorithm = algorithm
            key.keyIdentifier = key.keyIdentifier ?? "1"
            let collection = try? await JWTKeyCollection(defaultJWTParser: parser).add(jwk: key)
            guard let signed = try? await collection?.verify(token, as: Unread.self) else { continue }
            guard let claims = try? JSONDecoder().decode(TokenClaims.self, from: signed.text) else {
                throw TokenClaims.unreadable
            }
            return claims
        }
        throw TokenClaims.refusal("nobody who is trusted has signed it")
    }

    private func keys(including id: String?, at time: Timestamp) async -> [JWK]? {
        if keys?.contains(where: { id == nil || $0.keyIdentifier?.string == id }) != true {
            // Those who have left wait, too.
            guard waiting?.count ?? 0 < 1000 else { return nil }
            // A key may be newer than the last search, which a stranger may have asked for: its client is to try again.
            guard waiting != nil || (time - searchedAt).magnitude >= Self.millisecondsBetweenSearches else {
                return nil
            }
            await search(at: time)
        }
        return keys
    }

    /// Gets new keys, because somebody has shown a token of one that is not known.
    private func search(at time: Timestamp) async {
        guard waiting == nil else { return await withCheckedContinuation { waiting?.append($0) } }
        (searchedAt, waiting) = (time, [])
        try? await read()
        for other in waiting ?? [] { other.resume() }
        waiting = nil
    }
}
