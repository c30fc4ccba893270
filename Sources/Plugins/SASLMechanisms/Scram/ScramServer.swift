import BrokerPluginAPI

/// The broker's side of SCRAM (RFC 5802, section 5).
struct ScramServer: SASLServer {
    enum Stage {
        case first
        /// - Parameters:
        ///   - nonces: what the client may repeat.
        ///   - spoken: what both have said, which the proof is for.
        case final(Login, nonces: [String], spoken: String)
        case over
    }

    /// Whom a client can turn out to be.
    struct Login {
        var user: String
        var credential: ScramCredential
        /// Of a delegation token.
        var expiry: Timestamp?
    }

    let hash: ScramFunctions
    let tokens: TokenCredentials
    let context: SASLContext
    var stage = Stage.first

    /// Names and nonces are shorter. To read much is work that strangers would give, above all if it is not ASCII: a name of 512 bytes
    /// may be said twice.
    private static let (maximumByteCount, mostNotASCII) = (4 << 10, 1 << 10)

    private var refusal: PluginError {
        .reject(
            "Authentication failed during authentication due to invalid credentials with SASL mechanism \(hash.mechanism)"
        )
    }

    mutating func respond(to message: [UInt8]) async throws(PluginError) -> SASLReply {
        guard message.count <= Self.maximumByteCount, message.count(where: { $0 >= 0x80 }) <= Self.mostNotASCII,
            let text = String(validating: message, as: UTF8.self)
        else {
            throw refusal
        }
        switch stage {
        case .first: return try begin(text)
        case .final(let login, let nonces, let spoken):
            stage = .over
            return try end(text, login, nonces, spoken)
        case .over: throw refusal
        }
    }

    /// `n,,n=user,r=nonce`: no channel binding, perhaps another name to act for, which must be the user's.
    private mutating func begin(_ text: String) throws(PluginError) -> SASLReply {
        let parts = text.split(separator: ",", maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count == 3, parts[0] == "n" || parts[0] == "y", let message = ScramMessage(parts[2]),
            let escapedUser = message.value("n", at: 0), let user = ScramMessage.name(escaped: escapedUser),
            let nonce = message.value("r", at: 1), !user.isEmpty, !nonce.isEmpty,
            parts[1].isEmpty || parts[1] == "a=\(escapedUser)",
            let login = login(user, isToken: parts[2].hasSuffix(",\(ScramMessage.tokenMark)"))
        else { throw refusal }
        let both = nonce + ScramMessage.nonce()
        let answer = "r=\(both),s=\(ScramMessage.base64(login.credential.salt)),i=\(login.credential.iterations)"
        // Before version 2.6.1 librdkafka says its own part twice.
        stage = .final(login, nonces: [both, nonce + both], spoken: "\(parts[2]),\(answer)")
        return .challenge(Array(answer.utf8))
    }

    private func login(_ user: String, isToken: Bool) -> Login? {
        guard isToken else { return context.credential(user).map { Login(user: user, credential: $0) } }
        return context.token(user).map { token in
            Login(user: token.owner, credential: tokens.credential(of: token.secret, hash), expiry: token.expiry)
        }
    }

    /// `c=biws,r=nonce,p=proof`. As in Kafka, `c` need not repeat the header, which franz-go does not: nothing goes by that.
    private func end(
        _ text: String, _ login: Login, _ nonces: [String], _ spoken: String
    ) throws(PluginError) -> SASLReply {
        let credential = login.credential
        guard let message = ScramMessage(text), message.value("c", at: 0) != nil,
            message.value("r", at: 1).map(nonces.contains) == true,
            let proof = message.last("p").flatMap(ScramMessage.bytes),
            proof.count == credential.storedKey.count, let mark = text.ranges(of: ",p=").last
        else { throw refusal }
        let whole = Array("\(spoken),\(text[..<mark.lowerBound])".utf8)
        let clientKey = zip(proof, hash.hmac(credential.storedKey, whole)).map { $0 ^ $1 }
        guard ConstantTime.areEqual(hash.digest(clientKey), credential.storedKey) else { throw refusal }
        let signature = ScramMessage.base64(hash.hmac(credential.serverKey, whole))
        return .success(
            user: login.user, message: Array("v=\(signature)".utf8), expiry: login.expiry,
            isDelegated: login.expiry != nil)
    }
}
