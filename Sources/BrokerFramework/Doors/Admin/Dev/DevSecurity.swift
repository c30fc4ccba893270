internal import BrokerClient
internal import BrokerPrimitives
internal import BrokerWorld
internal import NIOCore

/// What `broker dev --secure` protects itself with: an authority, a certificate and two users, in a folder that goes with the broker.
struct DevSecurity: Sendable {
    /// Has a file of client settings for each user.
    private let place: TemporaryDirectory
    private var directory: String { place.path }
    private let passwords: [String: String]

    /// Who may do everything, and who may do nothing yet.
    static let users = ["admin", "user"]

    /// Makes the keys and certificates, by OpenSSL.
    ///
    /// - Parameter host: where the broker listens.
    init(host: String) throws(CommandFailure) {
        place = try TemporaryDirectory(for: "dev")
        passwords = Dictionary(uniqueKeysWithValues: Self.users.map { ($0, World.system.randomID().description) })
        do throws(CommandFailure) {
            try makeCertificates(host)
            for user in Self.users { try TextFile.write(client(user), to: clientFile(of: user)) }
        } catch {
            remove()
            throw error
        }
    }

    private func makeCertificates(_ host: String) throws(CommandFailure) {
        let isAddress = (try? SocketAddress(ipAddress: host, port: 0)) != nil
        let names =
            "subjectAltName=DNS:localhost,IP:127.0.0.1,IP:::1,DNS:\(Machine.hostName)"
            + (host.isEmpty ? "" : ",\(isAddress ? "IP" : "DNS"):\(host)")
        let curve = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
        try openSSL(
            ["req", "-x509"] + curve + [
                "-keyout", "\(directory)/authority.key", "-out", authority, "-days", "30", "-subj", "/CN=broker dev",
                "-addext", "keyUsage=critical,keyCertSign",
            ])
        try openSSL(
            ["req"] + curve + [
                "-keyout", "\(directory)/broker.key", "-out", "\(directory)/broker.csr", "-subj", "/CN=localhost",
            ])
        try TextFile.write(names, to: "\(directory)/names")
        try openSSL([
            "x509", "-req", "-in", "\(directory)/broker.csr", "-CA", authority, "-CAkey", "\(directory)/authority.key",
            "-CAcreateserial", "-out", "\(directory)/broker.crt", "-days", "30", "-extfile", "\(directory)/names",
        ])
        try TextFile.write(
            try TextFile.text("\(directory)/broker.key") + TextFile.text("\(directory)/broker.crt"),
            to: "\(directory)/broker.pem")
    }

    private func openSSL(_ arguments: [String]) throws(CommandFailure) {
        let (said, code) = ChildProcess.run(["openssl"] + arguments)
        switch code {
        case 0: return
        case nil:
            throw CommandFailure(
                "--secure needs the program openssl to make keys.",
                advice: "Install it: apt-get install openssl, for example.")
        default: throw CommandFailure("openssl could not make keys: \(said.joined(separator: " "))")
        }
    }

    private var authority: String { "\(directory)/authority.pem" }

    func clientFile(of user: String) -> String { "\(directory)/\(user).properties" }

    /// The settings of Kafka's clients.
    private func client(_ user: String) -> String {
        """
        security.protocol=SASL_SSL
        ssl.truststore.type=PEM
        ssl.truststore.location=\(authority)
        sasl.mechanism=PLAIN
        sasl.jaas.config=\(Self.module) username="\(user)" password="\(passwords[user] ?? "")";

        """
    }

    private static let module = "org.apache.kafka.common.security.plain.PlainLoginModule required"

    /// How the native client logs in.
    func login(of user: String) throws(ClientError) -> ClientSecurity {
        try ClientSecurity(Properties.parse(client(user)), tls: AdminPlugins.tls, mechanisms: AdminPlugins.mechanisms)
    }

    /// A node's settings with the protection.
    func protecting(_ settings: [String: String]) -> [String: String] {
        let users = passwords.sorted { $0.key < $1.key }.map { #"user_\#($0.key)="\#($0.value)""# }
        let login =
            #"\#(Self.module) username="admin" password="\#(passwords["admin"] ?? "")" \#(users.joined(separator: " "));"#
        return settings.merging([
            "listeners": (settings["listeners"] ?? "").replacing("PLAINTEXT://", with: "SASL_SSL://"),
            "listener.security.protocol.map": "SASL_SSL:SASL_SSL,CONTROLLER:SASL_SSL",
            "inter.broker.listener.name": "SASL_SSL", "sasl.enabled.mechanisms": "PLAIN",
            "sasl.mechanism.inter.broker.protocol": "PLAIN", "sasl.mechanism.controller.protocol": "PLAIN",
            "listener.name.controller.plain.sasl.jaas.config": login,
            "listener.name.sasl_ssl.plain.sasl.jaas.config": login, "ssl.keystore.location": "\(directory)/broker.pem",
            "ssl.truststore.location": authority, "authorizer": "acl", "super.users": "User:admin",
        ]) { $1 }
    }

    /// Takes the folder away again.
    func remove() { place.remove() }
}
