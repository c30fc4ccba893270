public import BrokerPluginAPI
internal import Logging

/// Lets in whoever has a token that an identity provider has signed (RFC 7628): a JWT, checked against the provider's keys, and for
/// who made it, whom it is for, and until when.
///
/// The configs are Kafka's, and closed when in doubt: without keys, an issuer and an audience nobody gets in.
public final class OAuthBearer: SASLMechanism, ContextualPlugin, BackgroundPlugin {
    public static let name = "oauthbearer"
    public static let summary = "Tokens that an identity provider has signed, checked against its keys."

    public struct Configuration: PluginConfiguration {
        var keysURL = ""
        var authoritiesPath = ""
        var refreshMilliseconds = 3_600_000
        var issuer = ""
        var audiences: [String] = []
        var skewSeconds = 30
        var subjectClaim = "sub"

        public init() {}

        public static let schema = PluginSchema<Self> {
            ConfigKey(shared: "sasl.oauthbearer.jwks.endpoint.url", \.keysURL)
            ConfigKey(shared: "sasl.oauthbearer.jwks.endpoint.ca.location", \.authoritiesPath)
            ConfigKey(shared: "sasl.oauthbearer.jwks.endpoint.refresh.ms", \.refreshMilliseconds)
            ConfigKey(shared: "sasl.oauthbearer.expected.issuer", \.issuer)
            ConfigKey(shared: "sasl.oauthbearer.expected.audience", \.audiences)
            ConfigKey(shared: "sasl.oauthbearer.clock.skew.seconds", \.skewSeconds)
            ConfigKey(shared: "sasl.oauthbearer.sub.claim.name", \.subjectClaim)
        }
    }

    private let configuration: Configuration
    private let keys: ProviderKeys
    private let logger: Logger

    public init(_ configuration: Configuration, in context: PluginContext) {
        self.configuration = configuration
        keys = ProviderKeys(url: configuration.keysURL, authoritiesPath: configuration.authoritiesPath)
        logger = context.logger
    }

    /// Gets the provider's keys, and again from time to time: it exchanges them.
    public func run() async {
        guard !configuration.keysURL.isEmpty else { return }
        while !Task.isCancelled {
            // Kafka looks at a file for each login.
            var rest = configuration.keysURL.hasPrefix("file:") ? 1000 : configuration.refreshMilliseconds
            do { try await keys.read() } catch {
                logger.error(
                    "the identity provider's keys cannot be read; those of before are used, if there are any",
                    metadata: ["config": "sasl.oauthbearer.jwks.endpoint.url", "problem": "\(error)"])
                rest = min(configuration.refreshMilliseconds, 10_000)
            }
            try? await Task.sleep(for: .milliseconds(max(rest, 1000)))
        }
    }

    public func server(for context: SASLContext) throws(PluginError) -> any SASLServer {
        for (name, value) in [
            ("jwks.endpoint.url", configuration.keysURL), ("expected.issuer", configuration.issuer),
            ("expected.audience", configuration.audiences.first ?? ""),
        ] where value.isEmpty {
            throw .reject("OAUTHBEARER needs sasl.oauthbearer.\(name): without it any token would do.")
        }
        return TokenServer { [configuration, keys] token throws(PluginError) in
            try await keys.claims(of: token, at: context.now()).login(configuration, at: context.now())
        }
    }

    public func client(_ options: [String: String]) throws(PluginError) -> any SASLClient {
        guard let token = options["token"] else {
            throw .reject("OAUTHBEARER needs a token in sasl.jaas.config: OAuthBearerLoginModule required token=\"…\";")
        }
        return TokenClient(token: token)
    }
}
