import BrokerModel
import BrokerPluginAPI

/// What a token says of its bearer: the claims that count, whatever they are called.
struct TokenClaims: Decodable {
    private struct Key: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }
        init(_ name: String) { stringValue = name }
        init?(stringValue: String) { self.init(stringValue) }
        init?(intValue: Int) { nil }
    }

    private var texts: [String: String] = [:]
    private var numbers: [String: Double] = [:]
    private var audiences: [String] = []

    init(from decoder: any Decoder) throws {
        let claims = try decoder.container(keyedBy: Key.self)
        for key in claims.allKeys {
            if let text = try? claims.decode(String.self, forKey: key) {
                texts[key.stringValue] = text
            } else if let number = try? claims.decode(Double.self, forKey: key) {
                numbers[key.stringValue] = number
            }
        }
        // One or several (RFC 7519, 4.1.3).
        audiences = (try? claims.decode([String].self, forKey: Key("aud"))) ?? texts["aud"].map { [$0] } ?? []
    }

    /// Who is let in, and until when.
    func login(_ wanted: OAuthBearer.Configuration, at time: Timestamp) throws(PluginError) -> SASLReply {
        let (now, skew) = (Double(time.milliseconds) / 1000, Double(wanted.skewSeconds))
        // Byte by byte: strings take the sign for Kelvin for a K.
        guard texts["iss"]?.utf8.elementsEqual(wanted.issuer.utf8) == true else {
            throw Self.refusal("it is not from the issuer that is trusted")
        }
        guard !Set(audiences.map { Array($0.utf8) }).isDisjoint(with: wanted.audiences.map { Array($0.utf8) }) else {
            throw Self.refusal("it is for another audience")
        }
        guard let expiry = numbers["exp"], expiry.isFinite, expiry < 1e12 else {
            throw Self.refusal("it does not say until when it is good")
        }
        guard now < expiry + skew else { throw Self.refusal("it has expired") }
        guard let issued = numbers["iat"] else { throw Self.refusal("it does not say since when it is good") }
        guard texts["nbf"] == nil, (numbers["nbf"] ?? 0) <= now + skew, issued <= now + skew else {
            throw Self.refusal("it is not good yet")
        }
        guard let user = texts[wanted.subjectClaim], !user.isEmpty else {
            throw Self.refusal("it has no claim '\(wanted.subjectClaim)'")
        }
        return .success(user: user, expiry: Timestamp(Int64((expiry + skew) * 1000)))
    }

    static let unreadable = refusal("it cannot be read")

    static func refusal(_ reason: String) -> PluginError {
        .reject("Authentication failed: the token is refused, \(reason)")
    }
}
