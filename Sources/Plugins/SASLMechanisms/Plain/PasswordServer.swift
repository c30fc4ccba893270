import BrokerPluginAPI

/// The broker's side of PLAIN: one message, which has everything.
struct PasswordServer: SASLServer {
    let isRight: @Sendable (_ user: String, _ password: String) async throws(PluginError) -> Bool

    func respond(to message: [UInt8]) async throws(PluginError) -> SASLReply {
        let parts = message.split(separator: 0, maxSplits: 3, omittingEmptySubsequences: false)
        guard parts.count == 3, let other = String(validating: parts[0], as: UTF8.self),
            let user = String(validating: parts[1], as: UTF8.self),
            let password = String(validating: parts[2], as: UTF8.self)
        else { throw .reject("Authentication failed: invalid SASL/PLAIN message, expected a user name and a password") }
        if user.isEmpty { throw .reject("Authentication failed: username not specified") }
        if password.isEmpty { throw .reject("Authentication failed: password not specified") }
        // No principal is longer, and to look up much is work that strangers would give.
        guard parts[1].count <= 512, try await isRight(user, password) else {
            throw .reject("Authentication failed: Invalid username or password")
        }
        guard other.isEmpty || other == user else {
            throw .reject("Authentication failed: Client requested an authorization id that is different from username")
        }
        return .success(user: user)
    }
}

/// The client's side.
struct PasswordClient: SASLClient {
    private let message: [UInt8]

    init(_ options: [String: String]) throws(PluginError) {
        guard let user = options["username"], let password = options["password"] else {
            throw .reject("PLAIN needs a username and a password in sasl.jaas.config.")
        }
        message = [0] + user.utf8 + [0] + password.utf8
    }

    func respond(to challenge: [UInt8]?) -> [UInt8]? { challenge == nil ? message : nil }
}
