public import BrokerPluginAPI

/// Says who clients have shown to be, as Kafka's default does: the user they have logged in as, or else the name their
/// certificate is for. Where a listener wants to see neither, everybody is `User:ANONYMOUS`.
public struct AuthenticatedPrincipals: PrincipalBuilder, Plugin {
    public static let name = "authenticated"
    public static let summary =
        "The user that a client has logged in as, or the name of its certificate; User:ANONYMOUS without either."

    public struct Configuration: PluginConfiguration {
        public var mappingRules = "DEFAULT"

        public init() {}

        public static let schema = PluginSchema<Self> {
            ConfigKey(shared: "ssl.principal.mapping.rules", \.mappingRules)
        }
    }

    private let rules: [SubjectRule]

    /// - Throws: what is wrong with a rule.
    public init(_ configuration: Configuration = Configuration()) throws(PluginError) {
        rules = try SubjectRule.all(in: configuration.mappingRules)
    }

    public var ignoresAddresses: Bool { true }

    public func principal(for connection: AuthenticationContext) throws(PluginError) -> String {
        if let login = connection.login { return "User:\(login.user)" }
        guard let subject = connection.certificate?.subject else { return PrincipalName.anonymous }
        guard SubjectRule.canJudge(subject) else { throw .reject("The certificate's name is too long.") }
        for rule in rules {
            if rule.mayMistake(subject) { throw .reject("The certificate's name has the sign for Kelvin.") }
            if let name = rule.name(of: subject) { return "User:\(name)" }
        }
        throw .reject(
            "No rule of ssl.principal.mapping.rules fits the certificate's name, \(subject.debugDescription).")
    }
}
