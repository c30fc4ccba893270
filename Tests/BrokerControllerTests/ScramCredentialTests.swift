import BrokerController
import BrokerMetadata
import BrokerPrimitives
import BrokerWire
import NIOCore
import Testing

struct ScramCredentialTests {
    /// This cluster has no mechanism, which is found out after the salt.
    @Test(arguments: [(1024, ErrorCode.unsupportedSaslMechanism), (1025, .unacceptableCredential)])
    func `a salt is short, since every stranger can have it sent`(length: Int, code: ErrorCode) throws {
        let bytes = ByteBuffer(repeating: 1, count: length)
        let request = AlterUserScramCredentialsRequest(upsertions: [
            .init(name: "a", mechanism: 1, iterations: 4096, salt: bytes, saltedPassword: bytes)
        ])
        let decision = try Cluster().controller.decide(request, for: .broker, using: SeededChance(seed: 1))
        #expect(decision.reply.results.map(\.errorCode) == [code])
    }

    @Test(arguments: [(10_000, nil), (10_001, ErrorCode.policyViolation)])
    func `too many changes are not taken to the controller`(count: Int, code: ErrorCode?) {
        let request = AlterUserScramCredentialsRequest(
            deletions: (0..<count).map { .init(name: "\($0)", mechanism: 1) })
        #expect(request.excess?.code == code)
    }

    @Test(arguments: [("e\u{301}", ErrorCode.none), ("\u{E9}", .unacceptableCredential)])
    func `a name that is not composed removes the user that is spelled so, and no other`(user: String, code: ErrorCode)
        throws
    {
        var cluster = try Cluster()
        try cluster.commit([.userScramCredential(.init(name: user, mechanism: 1, iterations: 4096))])
        let request = AlterUserScramCredentialsRequest(deletions: [.init(name: "e\u{301}", mechanism: 1)])
        let response = try cluster.decide { $0.decide(request, for: .broker, using: $1) }
        #expect(response.results.map(\.errorCode) == [code])
        #expect(cluster.controller.image.scram.names.isEmpty == (code == .none))
    }
}
