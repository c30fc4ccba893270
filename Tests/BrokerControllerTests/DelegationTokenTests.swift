import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import NIOCore
import Testing

/// The ids with something behind them.
private struct LegibleSecrets: DelegationTokenSecrets {
    func secret(of id: String) -> [UInt8] { Array((id + "key").utf8) }

    func token(with secret: [UInt8], in image: MetadataImage) -> DelegationTokenRecord? {
        image.delegationTokens.all.first { self.secret(of: $0.tokenID) == secret }
    }
}

/// KIP-48, as Kafka's controller does it.
struct DelegationTokenTests {
    private static let (hour, day): (Int64, Int64) = (3_600_000, 86_400_000)

    /// A cluster with tokens, in which time passes as the test says.
    private struct Tokens {
        var cluster: Cluster
        var now: Timestamp = 1000
        var secrets: (any DelegationTokenSecrets)? = LegibleSecrets()

        init() throws { cluster = try Cluster() }

        mutating func ask<Request: ControllerRequest>(
            _ request: Request, as user: String, version: Int16 = 3, allowed: Set<AuthorizableAction> = []
        ) throws -> Request.Response {
            var settings = cluster.controller.settings
            settings.tokenSecrets = secrets
            settings.wallTime = { [now] in now }
            cluster.controller = Controller(image: cluster.controller.image, settings: settings)
            let context = ControllerRequestContext(
                version: version,
                client: RequestContext(principal: "User:\(user)", host: "", listener: "", clientID: nil),
                rights: .asked { allowed.contains($0) }
            ) { _, _ in nil }
            return try cluster.decide { $0.decide(request, for: context, using: SeededChance(seed: $1.next())) }
        }
    }

    @Test func `a token lives as long as it is asked for and allowed, and is renewed until its end`() throws {
        var tokens = try Tokens()
        let made = try tokens.ask(
            CreateDelegationTokenRequest(renewers: [.init(principalType: "User", principalName: "bob")]), as: "alice")
        #expect((made.errorCode, made.principalName, made.issueTimestampMs) == (.none, "alice", 1000))
        #expect(made.expiryTimestampMs == 1000 + Self.day && made.maxTimestampMs == 1000 + 7 * Self.day)
        #expect(String(buffer: made.hmac) == made.tokenID + "key")
        tokens.now = Timestamp(Self.hour)
        let period = RenewDelegationTokenRequest(hmac: made.hmac, renewPeriodMs: Self.hour)
        #expect(try tokens.ask(period, as: "bob").expiryTimestampMs == 2 * Self.hour)
        #expect(try tokens.ask(period, as: "mallory").errorCode == .delegationTokenOwnerMismatch)
        tokens.now = Timestamp(2 * Self.hour + 1)
        #expect(try tokens.ask(period, as: "bob").errorCode == .delegationTokenExpired)
        // It goes when another is made.
        let short = try tokens.ask(CreateDelegationTokenRequest(maxLifetimeMs: 50), as: "alice")
        #expect(short.maxTimestampMs == tokens.now.milliseconds + 50 && short.expiryTimestampMs == short.maxTimestampMs)
        #expect(try tokens.ask(period, as: "bob").errorCode == .delegationTokenNotFound)
        #expect(tokens.cluster.controller.image.delegationTokens.all.map(\.tokenID) == [short.tokenID])
    }

    @Test func `a token can be answered in every version, and is of a bounded size`() throws {
        var tokens = try Tokens()
        for version in CreateDelegationTokenRequest.validVersions {
            _ = try tokens.ask(CreateDelegationTokenRequest(), as: "alice", version: version).encode(version: version)
        }
        let many = CreateDelegationTokenRequest(
            renewers: (0..<1000).map { .init(principalType: "User", principalName: "\($0)") })
        #expect(try tokens.ask(many, as: "alice").errorCode == .invalidRequest)
        let name = String(repeating: "ж", count: 100)
        let slow = CreateDelegationTokenRequest(
            renewers: (0..<3).map { .init(principalType: "User", principalName: "\(name)\($0)") })
        #expect(try tokens.ask(slow, as: "alice").errorCode == .invalidRequest)
    }

    @Test func `a token ends when its owner says so, at once or later`() throws {
        var tokens = try Tokens()
        let made = try tokens.ask(CreateDelegationTokenRequest(), as: "alice")
        let later = try tokens.ask(ExpireDelegationTokenRequest(hmac: made.hmac, expiryTimePeriodMs: 5), as: "alice")
        #expect(later.expiryTimestampMs == 1005)
        let never = ExpireDelegationTokenRequest(hmac: made.hmac, expiryTimePeriodMs: -1)
        #expect(try tokens.ask(never, as: "bob").errorCode == .delegationTokenOwnerMismatch)
        #expect(try tokens.ask(never, as: "alice").errorCode == .none)
        #expect(tokens.cluster.controller.image.delegationTokens.count == 0)
    }

    @Test func `tokens of somebody else want the right to that user, and users are all that they are for`() throws {
        var tokens = try Tokens()
        let foreign = CreateDelegationTokenRequest(ownerPrincipalType: "User", ownerPrincipalName: "bob")
        #expect(try tokens.ask(foreign, as: "alice").errorCode == .delegationTokenAuthorizationFailed)
        let right = AuthorizableAction(.createTokens, on: .user, named: "User:bob")
        let made = try tokens.ask(foreign, as: "alice", allowed: [right])
        #expect((made.errorCode, made.principalName, made.tokenRequesterPrincipalName) == (.none, "bob", "alice"))
        // A name may begin with what Unicode joins to the colon before it.
        let joined = CreateDelegationTokenRequest(renewers: [.init(principalType: "User", principalName: "\u{903}a")])
        #expect(try tokens.ask(joined, as: "\u{903}b").principalName == "\u{903}b")
        let group = CreateDelegationTokenRequest(renewers: [.init(principalType: "Group", principalName: "x")])
        #expect(try tokens.ask(group, as: "alice").errorCode == .invalidPrincipalType)
    }

    @Test func `without a key there are none`() throws {
        var tokens = try Tokens()
        tokens.secrets = nil
        #expect(try tokens.ask(CreateDelegationTokenRequest(), as: "alice").errorCode == .delegationTokenAuthDisabled)
    }
}
