public import BrokerModel
internal import BrokerPrimitives
internal import BrokerWire
internal import NIOCore

/// A delegation token with what proves it (KIP-48). Whoever logs in by SCRAM with the id as the user, the secret in base64 as the
/// password and `tokenauth=true` is its owner until it ends.
public struct IssuedToken: Sendable, Hashable {
    public var id: String
    public var secret: [UInt8]
    /// A principal, as in `User:alice`.
    public var owner: String
    /// Who else may renew it, or let it end: principals.
    public var renewers: [String]
    /// When it ends unless it is renewed.
    public var expiry: Timestamp
    /// When it ends in any case.
    public var end: Timestamp
}

extension AdminClient {
    /// Has a token made that is good for a while.
    ///
    /// - Parameters:
    ///   - owner: a user, as whom the token's holders log in; nil for who asks.
    ///   - renewers: users who may renew it, beside the owner.
    ///   - lifetime: for how many milliseconds it can be renewed; nil for as long as the brokers allow.
    public func createToken(
        owner: String? = nil, renewers: [String] = [], lifetime: Int64? = nil
    ) async throws(ClientError) -> IssuedToken {
        let made = try await sendToController(
            CreateDelegationTokenRequest(
                ownerPrincipalType: owner.map { _ in "User" }, ownerPrincipalName: owner,
                renewers: renewers.map { .init(principalType: "User", principalName: $0) },
                maxLifetimeMs: lifetime ?? -1))
        try Self.check(made.errorCode)
        return IssuedToken(
            id: made.tokenID, secret: Array(buffer: made.hmac), owner: "\(made.principalType):\(made.principalName)",
            renewers: renewers.map { "User:\($0)" }, expiry: Timestamp(made.expiryTimestampMs),
            end: Timestamp(made.maxTimestampMs))
    }

    /// The tokens that one may see: one's own, and those that ACLs allow.
    public func tokens() async throws(ClientError) -> [IssuedToken] {
        try await cluster.retrying { () async throws(ClientError) in
            let response = try await cluster.anyConnection().send(DescribeDelegationTokenRequest(owners: nil))
            try Self.check(response.errorCode)
            return response.tokens.map { token in
                IssuedToken(
                    id: token.tokenID, secret: Array(buffer: token.hmac),
                    owner: "\(token.principalType):\(token.principalName)",
                    renewers: token.renewers.map { "\($0.principalType):\($0.principalName)" },
                    expiry: Timestamp(token.expiryTimestamp), end: Timestamp(token.maxTimestamp))
            }
        }
    }

    /// Lets a token be good for another while, and answers until when.
    ///
    /// - Parameter period: in milliseconds from now; nil for what the brokers think usual, which is also the most.
    public func renewToken(secret: [UInt8], for period: Int64? = nil) async throws(ClientError) -> Timestamp {
        let renewed = try await sendToController(
            RenewDelegationTokenRequest(hmac: ByteBuffer(bytes: secret), renewPeriodMs: period ?? -1))
        try Self.check(renewed.errorCode)
        return Timestamp(renewed.expiryTimestampMs)
    }

    /// Ends a token: nobody can log in with it any more.
    public func revokeToken(secret: [UInt8]) async throws(ClientError) {
        let revoked = try await sendToController(
            ExpireDelegationTokenRequest(hmac: ByteBuffer(bytes: secret), expiryTimePeriodMs: -1))
        try Self.check(revoked.errorCode)
    }

    private static func check(_ error: ErrorCode) throws(ClientError) {
        let message =
            switch error {
            case .delegationTokenAuthDisabled:
                "The brokers have no delegation.token.secret.key, or no SCRAM-SHA-512."
            case .delegationTokenRequestNotAllowed: "Who wants a token must have logged in, and not by a token."
            default: ""
            }
        try error.check("delegation token", message)
    }
}
