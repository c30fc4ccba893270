package import BrokerMetadata
internal import BrokerModel
package import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire
internal import NIOCore

// Delegation tokens (KIP-48).

/// What shows that somebody has a delegation token.
package protocol DelegationTokenSecrets: Sendable {
    func secret(of id: String) -> [UInt8]

    /// The token that a secret belongs to.
    func token(with secret: [UInt8], in image: MetadataImage) -> DelegationTokenRecord?
}

extension Controller {
    /// The most tokens that are good and that one principal may have had made.
    package static let maximumTokensPerRequester = 10_000

    /// Makes a token, and takes those away that are over.
    fileprivate func createToken(
        _ request: CreateDelegationTokenRequest, for context: ControllerRequestContext,
        using generator: inout some RandomNumberGenerator
    ) throws(KafkaError) -> Decision<CreateDelegationTokenResponse> {
        guard let secrets = settings.tokenSecrets else { throw .noTokens }
        let (now, requester) = (settings.wallTime(), context.principal)
        let owner = request.owner ?? requester
        guard owner == requester || context.rights.allows(.tokens(of: owner)) else {
            throw KafkaError(.delegationTokenAuthorizationFailed, "Not authorized.")
        }
        let renewers = request.renewers.map { "\($0.principalType):\($0.principalName)" }
        guard renewers.count <= 16, (renewers + [owner]).reduce(0, { $0 + $1.utf8.count }) <= 4096 else {
            throw KafkaError(
                .invalidRequest, "There can be 16 renewers, of 4096 bytes with the owner: every node keeps them.")
        }
        guard !renewers.joined().isSlowToHash else {
            throw KafkaError(.invalidRequest, "Renewers that are not ASCII can have 512 bytes together.")
        }
        for principal in renewers + [owner] {
            guard PrincipalName.parts(of: principal).type == "User", PrincipalName.problem(with: principal) == nil
            else {
                throw KafkaError(.invalidPrincipalType, "Owners and renewers are users.")
            }
        }
        let tokens = image.delegationTokens.all
        guard tokens.count(where: { $0.requester == requester && !$0.isOver(at: now) }) < Self.maximumTokensPerRequester
        else { throw KafkaError(.policyViolation, "There are too many delegation tokens of this requester.") }
        let longest = settings.config.long("delegation.token.max.lifetime.ms")
        let end = now + (request.maxLifetimeMs > 0 ? min(longest, request.maxLifetimeMs) : longest)
        let token = DelegationTokenRecord(
            owner: owner, requester: requester, renewers: renewers, issueTimestamp: now.milliseconds,
            maxTimestamp: end.milliseconds, expirationTimestamp: min(end, now + usualTokenPeriod).milliseconds,
            tokenID: KafkaUUID.random(using: &generator).description)
        return Decision(
            records: tokens.filter { $0.isOver(at: now) }.map(\.removal) + [.delegationToken(token)],
            reply: CreateDelegationTokenResponse(
                token, secret: secrets.secret(of: token.tokenID), version: context.version))
    }

    fileprivate var usualTokenPeriod: Int64 { settings.config.long("delegation.token.expiry.time.ms") }

    fileprivate func token(
        with secret: ByteBuffer, for context: ControllerRequestContext, mayBeOver: Bool = false
    ) throws(KafkaError) -> DelegationTokenRecord {
        guard let secrets = settings.tokenSecrets else { throw .noTokens }
        guard let token = secrets.token(with: Array(buffer: secret), in: image) else {
            throw KafkaError(.delegationTokenNotFound)
        }
        guard mayBeOver || !token.isOver(at: settings.wallTime()) else { throw KafkaError(.delegationTokenExpired) }
        guard token.canBeRenewed(by: context.principal) else { throw KafkaError(.delegationTokenOwnerMismatch) }
        return token
    }
}

extension KafkaError {
    /// What there is to say of tokens where there can be none.
    package static let noTokens = KafkaError(.delegationTokenAuthDisabled)

    /// Who has not proved who it is, or by a token alone, may not have tokens made.
    package static let noProof = KafkaError(.delegationTokenRequestNotAllowed)
}

extension ControllerRequestContext {
    fileprivate var principal: String { client?.principal ?? PrincipalName.anonymous }
}

extension AuthorizableAction {
    /// Has tokens made that log in as somebody else (KIP-373).
    fileprivate static func tokens(of owner: String) -> AuthorizableAction {
        AuthorizableAction(.createTokens, on: .user, named: owner)
    }
}

extension DelegationTokenRecord {
    fileprivate func ending(at time: Timestamp) -> DelegationTokenRecord {
        var token = self
        token.expirationTimestamp = min(token.maxTimestamp, time.milliseconds)
        return token
    }

    fileprivate var removal: MetadataRecord { .removeDelegationToken(.init(tokenID: tokenID)) }
}

extension CreateDelegationTokenResponse {
    fileprivate init(_ token: DelegationTokenRecord, secret: [UInt8], version: Int16) {
        let owner = PrincipalName.parts(of: token.owner)
        let requester = version >= 3 ? PrincipalName.parts(of: token.requester) : (type: "", name: "")
        self.init(
            principalType: owner.type, principalName: owner.name, tokenRequesterPrincipalType: requester.type,
            tokenRequesterPrincipalName: requester.name, issueTimestampMs: token.issueTimestamp,
            expiryTimestampMs: token.expirationTimestamp, maxTimestampMs: token.maxTimestamp, tokenID: token.tokenID,
            hmac: ByteBuffer(bytes: secret))
    }
}

// MARK: Requests

/// A request about a delegation token. For one's own it takes no right.
package protocol TokenChange: ControllerRequest {}

extension TokenChange {
    package static var needsProof: Bool { true }
    package func actions(in image: MetadataImage) -> [AuthorizableAction] { [] }
    package func subjects(in image: MetadataImage) -> [String] { ["a delegation token"] }
}

extension CreateDelegationTokenRequest: TokenChange {
    /// Nil for who asks.
    fileprivate var owner: String? {
        guard let name = ownerPrincipalName, !name.isEmpty else { return nil }
        return "\(ownerPrincipalType ?? ""):\(name)"
    }

    package func actions(in image: MetadataImage) -> [AuthorizableAction] { owner.map { [.tokens(of: $0)] } ?? [] }

    package func subjects(in image: MetadataImage) -> [String] {
        ["a delegation token of \((owner ?? "its requester").excerpt)"]
    }

    package func decide(_ input: inout DecisionInput) throws(KafkaError) -> Decision<Response> {
        try input.controller.createToken(self, for: input.context, using: &input.generator)
    }
}

extension RenewDelegationTokenRequest: TokenChange {
    /// Lets a token be good for another while.
    package func decide(_ input: inout DecisionInput) throws(KafkaError) -> Decision<Response> {
        let token = try input.controller.token(with: hmac, for: input.context)
        let usual = input.controller.usualTokenPeriod
        let period = renewPeriodMs > 0 ? min(usual, renewPeriodMs) : usual
        let renewed = token.ending(at: input.controller.settings.wallTime() + period)
        return Decision(
            records: [.delegationToken(renewed)], reply: Response(expiryTimestampMs: renewed.expirationTimestamp))
    }
}

extension ExpireDelegationTokenRequest: TokenChange {
    /// Lets a token end earlier; at once if the period is negative.
    package func decide(_ input: inout DecisionInput) throws(KafkaError) -> Decision<Response> {
        let token = try input.controller.token(with: hmac, for: input.context, mayBeOver: expiryTimePeriodMs < 0)
        guard expiryTimePeriodMs >= 0 else {
            return Decision(records: [token.removal], reply: Response(expiryTimestampMs: expiryTimePeriodMs))
        }
        let changed = token.ending(at: input.controller.settings.wallTime() + expiryTimePeriodMs)
        return Decision(
            records: [.delegationToken(changed)], reply: Response(expiryTimestampMs: changed.expirationTimestamp))
    }
}
