internal import BrokerModel
public import BrokerPluginAPI

/// Whether a SASL mechanism keeps what ``BrokerPluginAPI/SASLMechanism`` promises.
public struct SASLMechanismExam: Sendable {
    /// Somebody who can log in.
    public struct User: Sendable {
        public var name: String
        /// What the client's side needs: `username` and `password` as a rule.
        public var options: [String: String]
        /// What the broker's side needs.
        public var context: SASLContext

        public init(name: String, options: [String: String], context: SASLContext) {
            self.name = name
            self.options = options
            self.context = context
        }
    }

    private let user: User?
    private let make: @Sendable () throws -> any SASLMechanism

    /// - Parameters:
    ///   - user: somebody whom the mechanism must let in; nil to see only whom it must not.
    ///   - make: makes an instance; called several times.
    public init(user: User? = nil, _ make: @escaping @Sendable () throws -> any SASLMechanism) {
        self.user = user
        self.make = make
    }

    /// What is broken; empty if it passes.
    public var violations: [Violation] {
        get async {
            await Findings.of {
                do {
                    let mechanism = try make()
                    await examineNonsense(mechanism)
                    if let user { await examine(user, mechanism) }
                } catch { expect("an instance can be made", false, "\(error)") }
            }
        }
    }

    private static let stranger = SASLContext(
        connection: AuthenticationContext(
            listener: "EXAM", host: "192.0.2.77", localHost: "192.0.2.1", localPort: 9092, securityProtocol: .saslSSL),
        time: Timestamp(1_800_000_000_000))

    private static let nonsense: [[UInt8]] = [
        [], [0], [0, 0], [0, 0, 0, 0], Array("\0a\0".utf8), Array("\0\0a".utf8), Array("\0stranger\0password".utf8),
        Array("root\0stranger\0password".utf8), Array("n,,n=stranger,r=nonce".utf8), Array("n,,n=,r=".utf8),
        Array("p=tls,,n=a,r=b".utf8), Array("c=biws,r=nonce,p=".utf8), Array("=,=,=".utf8), [0xff, 0xfe, 0x00, 0x80],
        [UInt8](repeating: 0x61, count: 1 << 20), [UInt8](repeating: 0x2c, count: 100_000),
    ]

    private func examineNonsense(_ mechanism: any SASLMechanism) async {
        for first in Self.nonsense {
            guard var server = try? mechanism.server(for: Self.stranger) else { continue }
            var wasRefused = false
            for message in [first] + Self.nonsense.prefix(4) {
                let reply = try? await server.respond(to: message)
                if case .success(let user, _, _, _)? = reply {
                    expect(
                        wasRefused ? "who was refused is not let in by going on" : "nonsense lets nobody in", false,
                        "'\(user)' by \(first.prefix(40))")
                }
                wasRefused = wasRefused || reply == nil
            }
        }
        expect("nonsense lets nobody in", true, "")
        expect("who was refused is not let in by going on", true, "")
    }

    private func examine(_ user: User, _ mechanism: any SASLMechanism) async {
        let (name, said) = await login(user, user.options, mechanism)
        expect(
            "who has the right credentials is let in under the own name", name == user.name,
            "\(name ?? "nobody") instead of \(user.name)")
        await examineAlterations(of: said, by: user, mechanism)
        guard let password = user.options["password"] else { return }
        for wrong in ["", "x", password + "x", String(password.dropLast()), password.uppercased() + " "] {
            var options = user.options
            options["password"] = wrong
            let (name, _) = await login(user, options, mechanism)
            expect("a wrong password lets nobody in", name == nil, "'\(wrong)' did")
        }
    }

    /// Repeats what got a user in, each time with something else altered.
    private func examineAlterations(of said: [[UInt8]], by user: User, _ mechanism: any SASLMechanism) async {
        for (index, message) in said.enumerated() {
            for altered in Self.alterations(of: message) {
                guard var server = try? mechanism.server(for: user.context) else { continue }
                var reply: SASLReply?
                for message in said[..<index] + [altered] + said[(index + 1)...] {
                    reply = try? await server.respond(to: message)
                    if reply == nil { break }
                }
                guard case .success(let name, _, _, _)? = reply else { continue }
                expect("altered messages let nobody else in", name == user.name, "'\(name)'")
            }
        }
        expect("altered messages let nobody else in", true, "")
    }

    /// Cut, with a byte altered or taken away, and doubled, at up to a hundred places.
    private static func alterations(of message: [UInt8]) -> [[UInt8]] {
        stride(from: 0, to: message.count, by: max(1, message.count / 100)).flatMap { place in
            var (flipped, shorter, longer) = (message, message, message)
            flipped[place] ^= 1 << (place % 8)
            shorter.remove(at: place)
            longer.insert(contentsOf: message[place...], at: place)
            return [Array(message[..<place]), flipped, shorter, longer]
        }
    }

    /// Who was let in, nil for nobody, and what the client has said.
    private func login(
        _ user: User, _ options: [String: String], _ mechanism: any SASLMechanism
    ) async -> (name: String?, said: [[UInt8]]) {
        var said: [[UInt8]] = []
        do {
            var client = try mechanism.client(options)
            var server = try mechanism.server(for: user.context)
            var challenge: [UInt8]?
            // No mechanism takes more.
            for _ in 0..<10 {
                guard let message = try await client.respond(to: challenge) else { return (nil, said) }
                said.append(message)
                switch try await server.respond(to: message) {
                case .challenge(let answer): challenge = answer
                case .success(let name, let answer, _, _):
                    // The client has its own doubts.
                    return (try await client.respond(to: answer) == nil ? name : nil, said)
                }
            }
        } catch {}
        return (nil, said)
    }
}
