internal import BrokerMetadata
internal import BrokerPluginAPI
internal import BrokerPrimitives
internal import BrokerRuntime
internal import BrokerWorld

/// A user in the words of `--add-scram`, which are Kafka's: `SCRAM-SHA-256=[name=alice,password=secret,iterations=8192]`.
enum FirstUser {
    /// - Throws: what is wrong with the words, without the password.
    static func parse(_ text: String) throws(CommandFailure) -> BrokerFormatter.User {
        let parts = text.split(separator: "=", maxSplits: 1).map(String.init)
        guard parts.count == 2, parts[1].hasPrefix("["), parts[1].hasSuffix("]") else {
            throw Self.failure("is not of the form SCRAM-SHA-512=[name=alice,password=secret]")
        }
        let mechanisms = AdminPlugins.mechanisms.compactMap { $0 as? any ScramMechanism & Plugin }
        guard let hash = ScramHash.allCases.first(where: { $0.mechanism == parts[0] }),
            let mechanism = mechanisms.first(where: { type(of: $0).name.uppercased() == parts[0] })
        else { throw Self.failure("names no mechanism that this program has") }
        let fields = try Self.fields(parts[1].dropFirst().dropLast())
        guard let name = fields["name"] else { throw Self.failure("has no name") }
        guard name.isComposed else { throw Self.failure("has a name that is not written in composed letters (NFC)") }
        if let empty = fields.first(where: \.value.isEmpty) { throw Self.failure("has an empty \(empty.key)") }
        guard let iterations = Int(fields["iterations"] ?? "8192"), ScramHash.iterations.contains(iterations) else {
            throw Self.failure("must have iterations from 4096 to 16384")
        }
        guard fields["saltedpassword"] == nil || fields["salt"] != nil else { throw Self.failure("has no salt") }
        let salt = try Self.bytes(fields["salt"]) ?? Array(World.system.randomID().description.utf8)
        guard
            let salted = try Self.bytes(fields["saltedpassword"])
                ?? fields["password"].map({ mechanism.saltedPassword($0, salt: salt, iterations: iterations) })
        else { throw Self.failure("has no password") }
        guard salted.count == (hash == .sha256 ? 32 : 64) else {
            throw Self.failure("has a saltedpassword that is not as long as its hash")
        }
        return BrokerFormatter.User(
            name: name, hash: hash,
            credential: mechanism.credential(saltedPassword: salted, salt: salt, iterations: iterations))
    }

    /// Values may stand in quotes, and have commas then.
    private static func fields(_ text: Substring) throws(CommandFailure) -> [String: String] {
        var fields: [String: String] = [:]
        var rest = text
        while let mark = rest.firstIndex(of: "=") {
            let name = String(rest[..<mark])
            rest = rest[rest.index(after: mark)...]
            let isQuoted = rest.first == "\""
            if isQuoted { rest.removeFirst() }
            let end = rest.firstIndex(of: isQuoted ? "\"" : ",") ?? rest.endIndex
            fields[name] = String(rest[..<end])
            rest = rest[end...].drop { $0 == "\"" || $0 == "," }
        }
        let known: Set<String> = ["name", "password", "saltedpassword", "salt", "iterations"]
        guard rest.isEmpty, known.isSuperset(of: fields.keys) else {
            throw failure("has a part that means nothing; a password with a comma must stand in quotes")
        }
        return fields
    }

    private static func bytes(_ base64: String?) throws(CommandFailure) -> [UInt8]? {
        guard let base64 else { return nil }
        guard let bytes = Base64.decode(base64) else { throw failure("has something that is no base64") }
        return bytes
    }

    private static func failure(_ problem: String) -> CommandFailure {
        CommandFailure("What --add-scram says \(problem).", kind: .usage)
    }
}
