import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import BrokerWorld
import Logging
import NIOCore

/// Lets clients log in: SaslHandshake agrees on a mechanism, SaslAuthenticate carries its messages (KIP-43, KIP-152), again when
/// the login is over (KIP-368).
struct ServerLogins: LoginHandler {
    /// A mechanism that may be used. Its options are read once: they may name thousands of users.
    typealias Offer = (mechanism: any SASLMechanism, options: [String: String], use: PluginUse)

    let maximumFrameByteCount: Int
    let threads = TaskThreads(count: max(2, System.coreCount / 2))
    private let config: BrokerConfig
    private let mechanisms: [String: Offer]
    private let metadata: MetadataCache
    private let tokenSecrets: (any DelegationTokenSecrets)?
    private let world: World
    private let timers: Timers
    private let complaints: RateLimit
    private let logger: Logger

    /// - Parameter mechanisms: those that may be used, by name.
    init(_ basis: BrokerBasis, mechanisms: [String: Offer], metadata: MetadataCache) {
        (config, world, timers, logger) = (basis.config, basis.world, basis.threads.timers, basis.logger)
        self.mechanisms = mechanisms
        self.metadata = metadata
        tokenSecrets = basis.plugins.tokenSecrets
        maximumFrameByteCount = config.int("sasl.server.max.receive.size")
        complaints = RateLimit(10, world)
    }

    func answer(
        _ frame: ByteBuffer, from connection: AuthenticationContext, _ progress: inout LoginProgress
    ) async -> LoginStep {
        if let exchange = progress.exchange, exchange.isBare {
            return await step(exchange, Array(buffer: frame), connection, &progress) { result in
                // There is no place for an error.
                guard case .success(let reply) = result else { return nil }
                return OutboundFrame(Self.bare(reply.message))
            }
        }
        var body = frame
        guard case .supported(let key, let header)? = try? RequestPreamble.decode(consuming: &body) else {
            return refuse("it does not speak Kafka's protocol", connection)
        }
        func decode<Request: WireRequest>(_: Request.Type) -> Request? {
            try? Request.decode(consuming: &body, version: header.requestApiVersion, isUntrusted: true, isHurried: true)
        }
        switch key {
        case .saslHandshake:
            guard let request = decode(SaslHandshakeRequest.self) else { break }
            return handshake(request, header, connection, &progress)
        case .saslAuthenticate:
            guard let request = decode(SaslAuthenticateRequest.self) else { break }
            guard let exchange = progress.exchange else {
                let answer = SaslAuthenticateResponse(
                    errorCode: .illegalSaslState, errorMessage: "SaslHandshake must come first.")
                return .refusal(Self.frame(answer, header))
            }
            return await step(exchange, Array(buffer: request.authBytes), connection, &progress) { result in
                Self.frame(response(result, connection, exchange.mechanism), header)
            }
        default: return refuse("it asked for \(key.name) before it had logged in", connection)
        }
        return refuse("its request to log in cannot be read", connection)
    }

    private func handshake(
        _ request: SaslHandshakeRequest, _ header: RequestHeader, _ connection: AuthenticationContext,
        _ progress: inout LoginProgress
    ) -> LoginStep {
        var response = SaslHandshakeResponse(mechanisms: mechanisms.keys.sorted())
        // Or one connection could try without end, and never fail.
        guard progress.exchange == nil else {
            response.errorCode = .illegalSaslState
            complain("it began to log in anew before it had ended", connection)
            return .refusal(Self.frame(response, header))
        }
        // Who logs in anew does so in the same way.
        guard let (mechanism, options, use) = mechanisms[request.mechanism],
            connection.login.map({ $0.mechanism == request.mechanism }) ?? true
        else {
            response.errorCode = .unsupportedSaslMechanism
            complain("it wants the mechanism \(request.mechanism.excerpt), which is not offered", connection)
            return .refusal(Self.frame(response, header))
        }
        let hash = ScramHash.allCases.first { $0.mechanism == request.mechanism }
        var context = SASLContext(connection: connection, time: world.wallTime(), options: options) { [metadata] user in
            hash.flatMap { metadata.image.scram[user, $0] }
        } token: { id in
            self.token(id)
        }
        context.now = world.wallTime
        let outcome = use.call(fault: \.fault) { () throws(PluginError) in try mechanism.server(for: context) }
        switch outcome {
        case .answer(let server):
            progress.exchange = .init(
                mechanism: request.mechanism, server: server, isBare: header.requestApiVersion == 0,
                deadline: world.monotonicMilliseconds + 60_000)
            return Self.frame(response, header).map { .answer($0) } ?? .refusal(nil)
        case .failure(let error): return refuse("\(request.mechanism) cannot be begun: \(error.message)", connection)
        case .badAnswer, .off: return refuse("\(request.mechanism) cannot be begun: it failed before", connection)
        }
    }

    private func token(_ id: String) -> DelegationToken? {
        guard let tokenSecrets, let token = metadata.image.delegationTokens[id], !token.isOver(at: world.wallTime())
        else { return nil }
        return DelegationToken(
            owner: PrincipalName.parts(of: token.owner).name,
            secret: tokenSecrets.secret(of: id),
            expiry: Timestamp(token.expirationTimestamp))
    }

    /// Hands a message to the mechanism, and answers what that says, written down by `answer`.
    private func step(
        _ exchange: LoginProgress.Exchange, _ message: [UInt8], _ connection: AuthenticationContext,
        _ progress: inout LoginProgress, _ answer: (Result<SASLReply, PluginError>) -> OutboundFrame?
    ) async -> LoginStep {
        var exchange = exchange
        do throws(PluginError) {
            // The mechanism goes by the time and the credentials of when it began.
            guard world.monotonicMilliseconds <= exchange.deadline else { throw .retry("The login took too long.") }
            guard !message.withUnsafeBytes({ $0.hasWord(longerThan: 2048) }) else {
                throw .reject("Authentication failed: a word is too long.")
            }
            let reply = try await exchange.server.respond(to: message)
            if case .success(_, _, let expiry?, _) = reply, expiry < world.wallTime() {
                throw .reject("Authentication failed: the token has expired.")
            }
            guard let frame = answer(.success(reply)) else { return .refusal(nil) }
            guard case .success(let user, _, let expiry, let isDelegated) = reply else {
                progress.exchange = exchange
                return .answer(frame)
            }
            progress.exchange = nil
            guard connection.login.map({ $0.user == user }) ?? true else {
                throw .reject("Cannot change principals during re-authentication.")
            }
            let lifetime = self.lifetime(expiry, connection, exchange.mechanism)
            return .success(
                SASLLogin(mechanism: exchange.mechanism, user: user, isDelegated: isDelegated),
                until: lifetime.map(world.monotonicMilliseconds.later), frame)
        } catch {
            progress.exchange = nil
            complain("it could not log in by \(exchange.mechanism): \(error.message)", connection)
            await rest()
            // Clients take an answer as final, and try again after none.
            return .refusal(error.remedy == .reject ? answer(.failure(error)) : nil)
        }
    }

    /// Who guesses passwords is slowed by waiting.
    private func rest() async {
        let delay = config.long("connection.failed.authentication.delay.ms")
        await told { tell in _ = timers.schedule(afterMilliseconds: delay) { tell(()) } }
    }

    /// For how many milliseconds a login is good, `connections.max.reauth.ms` at most; nil for ever.
    private func lifetime(_ expiry: Timestamp?, _ connection: AuthenticationContext, _ mechanism: String) -> Int64? {
        let text = config.text("connections.max.reauth.ms", listener: connection.listener, mechanism: mechanism)
        let longest = text.flatMap { Int64($0) } ?? 0
        let left: Int64? = expiry.map { max(1, $0 - world.wallTime()) }
        return longest > 0 ? min(left ?? longest, longest) : left
    }

    // MARK: Answers

    private func response(
        _ result: Result<SASLReply, PluginError>, _ connection: AuthenticationContext, _ mechanism: String
    ) -> SaslAuthenticateResponse {
        switch result {
        case .success(let reply):
            var response = SaslAuthenticateResponse(errorMessage: nil, authBytes: ByteBuffer(bytes: reply.message))
            if case .success(_, _, let expiry, _) = reply {
                response.sessionLifetimeMs = lifetime(expiry, connection, mechanism) ?? 0
            }
            return response
        case .failure(let error):
            return SaslAuthenticateResponse(errorCode: .saslAuthenticationFailed, errorMessage: error.message)
        }
    }

    private static func frame(_ response: some WireResponse, _ header: RequestHeader) -> OutboundFrame? {
        let encoded = try? FrameEncoder.response(
            response, version: header.requestApiVersion, correlationID: header.correlationID)
        return encoded.map { OutboundFrame($0.bytes) }
    }

    private static func bare(_ message: [UInt8]) -> ByteBuffer {
        var buffer = ByteBuffer(integer: Int32(message.count))
        buffer.writeBytes(message)
        return buffer
    }

    private func refuse(_ what: String, _ connection: AuthenticationContext) -> LoginStep {
        complain(what, connection)
        return .refusal(nil)
    }

    func complain(_ what: String, _ connection: AuthenticationContext) {
        complaints.log(
            .warning, "a client is turned away",
            ["client": "\(connection.host)", "listener": "\(connection.listener)", "reason": "\(what)"], to: logger)
    }
}

extension SASLReply {
    fileprivate var message: [UInt8] {
        switch self {
        case .challenge(let message), .success(_, let message, _, _): message
        }
    }
}
