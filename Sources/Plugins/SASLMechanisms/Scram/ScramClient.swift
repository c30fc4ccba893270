import BrokerPluginAPI

/// The client's side of SCRAM.
struct ScramClient: SASLClient {
    enum Stage {
        case first
        case challenged(nonce: String, spoken: String)
        case proven(signature: String)
    }

    let hash: ScramFunctions
    let user: String
    let password: String
    /// Whether the user is a delegation token's id, and the password the token's.
    let isToken: Bool
    var stage = Stage.first

    /// Fewer would let a false server guess the password cheaply (RFC 7677), more keep this side busy.
    private static let iterations = 4096...1_000_000

    mutating func respond(to challenge: [UInt8]?) async throws(PluginError) -> [UInt8]? {
        let text = String(decoding: challenge ?? [], as: UTF8.self)
        switch stage {
        case .first:
            let nonce = ScramMessage.nonce()
            let bare = "n=\(ScramMessage.escaped(user)),r=\(nonce)\(isToken ? ",\(ScramMessage.tokenMark)" : "")"
            stage = .challenged(nonce: nonce, spoken: bare)
            return Array("n,,\(bare)".utf8)
        case .challenged(let nonce, let spoken): return try prove(text, nonce, spoken)
        case .proven(let signature):
            guard text == "v=\(signature)" else {
                throw .reject("the other side does not know the password: it is not who it should be")
            }
            return nil
        }
    }

    private mutating func prove(_ text: String, _ nonce: String, _ spoken: String) throws(PluginError) -> [UInt8] {
        guard let message = ScramMessage(text), let both = message.value("r", at: 0), both.hasPrefix(nonce),
            both != nonce, let salt = message.value("s", at: 1).flatMap(ScramMessage.bytes),
            let iterations = message.value("i", at: 2).flatMap({ Int($0) }),
            Self.iterations.contains(iterations)
        else { throw .reject("the other side does not speak SCRAM") }
        let final = "c=biws,r=\(both)"
        let whole = Array("\(spoken),\(text),\(final)".utf8)
        let salted = hash.saltedPassword(password, salt, iterations)
        let clientKey = hash.hmac(salted, Array("Client Key".utf8))
        let proof = zip(clientKey, hash.hmac(hash.digest(clientKey), whole)).map { $0 ^ $1 }
        let serverKey = hash.hmac(salted, Array("Server Key".utf8))
        stage = .proven(signature: ScramMessage.base64(hash.hmac(serverKey, whole)))
        return Array("\(final),p=\(ScramMessage.base64(proof))".utf8)
    }
}
