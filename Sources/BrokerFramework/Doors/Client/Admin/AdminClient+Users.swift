public import BrokerPluginAPI
internal import BrokerPrimitives
internal import BrokerWire
internal import BrokerWorld
internal import NIOCore

/// A user that the cluster keeps credentials of.
public struct ScramUser: Sendable, Hashable {
    public var name: String
    /// The mechanisms by which the user can log in, with how often each hashes the password.
    public var iterations: [String: Int]
}

extension AdminClient {
    /// Kafka's codes for the mechanisms.
    private static let mechanisms: [Int8: String] = [1: "SCRAM-SHA-256", 2: "SCRAM-SHA-512"]

    private static func code(_ mechanism: String) throws(ClientError) -> Int8 {
        guard let code = mechanisms.first(where: { $0.value == mechanism.uppercased() })?.key else {
            throw ClientError(.invalidArgument, "The cluster keeps no users for \(mechanism).")
        }
        return code
    }

    /// The users that can log in by SCRAM, by name.
    public func scramUsers() async throws(ClientError) -> [ScramUser] {
        try await cluster.retrying { () async throws(ClientError) in
            let response = try await cluster.anyConnection().send(DescribeUserScramCredentialsRequest(users: nil))
            try response.errorCode.check("describe users", response.errorMessage)
            return response.results.map { user in
                let known = user.credentialInfos.compactMap { info in
                    Self.mechanisms[info.mechanism].map { ($0, Int(info.iterations)) }
                }
                return ScramUser(name: user.user, iterations: Dictionary(known) { $1 })
            }
        }
    }

    /// Sets the password by which a user logs in, and so makes the user. The password itself does not leave this process.
    ///
    /// - Parameter mechanisms: `ScramSHA512()` for example.
    public func setPassword(
        _ password: String, of user: String, for mechanisms: [any ScramMechanism & Plugin], iterations: Int = 8192
    ) async throws(ClientError) {
        guard (1...Int(Int32.max)).contains(iterations) else {
            throw ClientError(.invalidArgument, "\(iterations) is no number of iterations; Kafka takes 4096 to 16384.")
        }
        var upsertions: [AlterUserScramCredentialsRequest.ScramCredentialUpsertion] = []
        for mechanism in mechanisms {
            // Text, as that of Kafka's tools: some clients take nothing else.
            let salt = Array(cluster.configuration.world.randomID().description.utf8)
            let salted = mechanism.saltedPassword(password, salt: salt, iterations: iterations)
            upsertions.append(
                .init(
                    name: user, mechanism: try Self.code(type(of: mechanism).name), iterations: Int32(iterations),
                    salt: ByteBuffer(bytes: salt), saltedPassword: ByteBuffer(bytes: salted)))
        }
        try await alter(AlterUserScramCredentialsRequest(upsertions: upsertions))
    }

    /// Takes away that a user can log in by some mechanisms.
    public func removeUser(_ user: String, from mechanisms: some Sequence<String>) async throws(ClientError) {
        var deletions: [AlterUserScramCredentialsRequest.ScramCredentialDeletion] = []
        for mechanism in mechanisms { deletions.append(.init(name: user, mechanism: try Self.code(mechanism))) }
        try await alter(AlterUserScramCredentialsRequest(deletions: deletions))
    }

    private func alter(_ request: AlterUserScramCredentialsRequest) async throws(ClientError) {
        let response = try await sendToController(request)
        // Kafka takes one change of a user at a time.
        if response.results.first?.errorCode == .duplicateResource,
            request.upsertions.count + request.deletions.count > 1
        {
            for one in request.upsertions { try await alter(AlterUserScramCredentialsRequest(upsertions: [one])) }
            for one in request.deletions { try await alter(AlterUserScramCredentialsRequest(deletions: [one])) }
            return
        }
        for result in response.results { try result.errorCode.check("user '\(result.user)'", result.errorMessage) }
    }
}
