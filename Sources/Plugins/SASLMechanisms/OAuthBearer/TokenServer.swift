import BrokerPluginAPI

/// The broker's side (RFC 7628, section 3).
struct TokenServer: SASLServer {
    private let login: @Sendable (String) async throws(PluginError) -> SASLReply
    /// What is told when the client has heard that it is refused.
    private var refusal: PluginError?

    /// Elsewhere tokens travel in headers of HTTP, which are shorter. To read much is work that strangers would give.
    private static let maximumByteCount = 16 << 10

    init(login: @escaping @Sendable (String) async throws(PluginError) -> SASLReply) { self.login = login }

    mutating func respond(to message: [UInt8]) async throws(PluginError) -> SASLReply {
        if let refusal { throw refusal }
        guard message.count <= Self.maximumByteCount, let (header, token) = Self.parts(of: message) else {
            throw .reject("Authentication failed: invalid OAUTHBEARER message, or one of more than 16 KiB")
        }
        do throws(PluginError) {
            let reply = try await login(token)
            guard case .success(let user, _, _, _) = reply, header == "n,," || header == "n,a=\(user)," else {
                throw TokenClaims.refusal("nobody acts for another")
            }
            return reply
        } catch {
            guard error.remedy == .reject else { throw error }
            refusal = error
            return .challenge(Array(#"{"status":"invalid_token"}"#.utf8))
        }
    }

    /// `n,,^Aauth=Bearer TOKEN^A^A`, with other fields behind, which extensions have. `n,a=USER,` names the token's user.
    private static func parts(of message: [UInt8]) -> (header: String, token: String)? {
        let fields = message.split(separator: 1, maxSplits: 100, omittingEmptySubsequences: false)
        let key = "auth=bearer "
        let tokens = fields.filter { String(decoding: $0.prefix(key.count), as: UTF8.self).lowercased() == key }
        guard message.starts(with: "n,".utf8), message.suffix(2) == [1, 1], fields.count <= 100, tokens.count == 1,
            tokens[0].allSatisfy({ $0 < 0x80 }), let header = String(validating: fields[0], as: UTF8.self)
        else { return nil }
        return (header, String(decoding: tokens[0].dropFirst(key.count), as: UTF8.self))
    }
}

/// The client's side.
struct TokenClient: SASLClient {
    let token: String

    func respond(to challenge: [UInt8]?) throws(PluginError) -> [UInt8]? {
        guard let challenge else { return Array("n,,\u{1}auth=Bearer \(token)\u{1}\u{1}".utf8) }
        // Who is refused has to say that it has understood, and hears why.
        return challenge.isEmpty ? nil : [1]
    }
}
