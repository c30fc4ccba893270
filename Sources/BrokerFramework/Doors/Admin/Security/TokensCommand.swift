import ArgumentParser
import BrokerClient
import BrokerPrimitives

/// `tokens`: delegation tokens.
struct TokensCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tokens", abstract: "Let programs log in for you for a while, without your password.",
        discussion: """
            Who has a delegation token logs in as its owner, until it ends or is revoked. Brokers make them when they have \
            delegation.token.secret.key, for those who have logged in themselves.

            EXAMPLES
              broker tokens create --lifetime 2d >> job.properties
              broker tokens list
              broker tokens renew 0JnL9kQvRB2gm4N1wVx0Ew
              broker tokens revoke 0JnL9kQvRB2gm4N1wVx0Ew
            """,
        subcommands: [
            CreateTokenCommand.self, ListTokensCommand.self, RenewTokenCommand.self, RevokeTokenCommand.self,
        ])
}

/// `tokens create`.
struct CreateTokenCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Make a token, and print the settings that clients log in with.")

    @Option(help: "The user whose token it is, if not your own; that wants the right create-tokens.")
    var owner: String?
    @Option(help: "A user who may renew and revoke it, too; may be repeated.")
    var renewer: [String] = []
    @Option(help: "For how long it can be renewed, such as 2d. If left out, as long as the brokers allow.")
    var lifetime: TimeSpan?
    @OptionGroup var connection: ConnectionOptions

    private static func user(_ name: String) -> String { String(name.trimmingPrefix("User:")) }

    func validate() throws {
        if owner.map(Self.user) == "" {
            throw ValidationError("--owner is empty. Leave it out for a token of your own.")
        }
    }

    func run(with admin: AdminClient) async throws {
        let token = try await admin.createToken(
            owner: owner.map(Self.user), renewers: renewer.map(Self.user), lifetime: lifetime?.milliseconds)
        let bits = admin.cluster.configuration.security.mechanism == "SCRAM-SHA-256" ? 256 : 512
        output.write(json: [token.json]) { out in
            out.line("# Logs in as \(token.owner) until \(Timestamps.format(token.expiry)).")
            out.line("sasl.mechanism=SCRAM-SHA-\(bits)")
            out.line(
                "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required "
                    + #"username="\#(token.id)" password="\#(Base64.encode(token.secret))" tokenauth="true";"#)
        }
    }
}

/// `tokens list`.
struct ListTokensCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the tokens that you may see; in JSON with their secrets.", aliases: ["ls"])

    @OptionGroup var connection: ConnectionOptions

    func run(with admin: AdminClient) async throws {
        let tokens = try await admin.tokens()
        output.list(
            tokens, ["TOKEN", "OWNER", "RENEWERS", "ENDS", "CAN BE RENEWED UNTIL"],
            none: "There are no tokens that you may see."
        ) {
            [
                $0.id, $0.owner, $0.renewers.joined(separator: ", "), Timestamps.format($0.expiry),
                Timestamps.format($0.end),
            ]
        } json: {
            $0.json
        }
    }
}

/// `tokens renew`.
struct RenewTokenCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "renew", abstract: "Let a token be good for another while.")

    @Argument(help: "The token, as 'broker tokens list' names it.")
    var token: String
    @Option(
        name: .customLong("for"), help: "For how long from now, such as 12h. If left out, what the brokers think usual."
    )
    var period: TimeSpan?
    @OptionGroup var connection: ConnectionOptions

    func run(with admin: AdminClient) async throws {
        let secret = try await admin.secret(of: token)
        let end = try await admin.renewToken(secret: secret, for: period?.milliseconds)
        Output.note("The token ends \(Timestamps.format(end)).")
    }
}

/// `tokens revoke`.
struct RevokeTokenCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "revoke", abstract: "End a token, so that nobody can log in with it any more.",
        discussion: "Connections that are open stay until the token would have ended.", aliases: ["remove", "rm"])

    @Argument(help: "The token, as 'broker tokens list' names it.")
    var token: String
    @OptionGroup var connection: ConnectionOptions

    func run(with admin: AdminClient) async throws {
        try await admin.revokeToken(secret: try await admin.secret(of: token))
        Output.note("The token is revoked.")
    }
}

extension AdminClient {
    fileprivate func secret(of id: String) async throws -> [UInt8] {
        guard let token = try await tokens().first(where: { $0.id == id }) else {
            throw CommandFailure(
                "There is no token '\(id)' that you may see.", kind: .notFound,
                advice: "See all with 'broker tokens list'.")
        }
        return token.secret
    }
}

extension IssuedToken {
    fileprivate var json: JSONValue {
        [
            "token": id, "password": Base64.encode(secret), "owner": owner, "renewers": renewers, "expiry": expiry,
            "end": end,
        ]
    }
}
