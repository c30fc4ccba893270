import BrokerCLibrary
import BrokerPluginAPI
import NIOCore
import Testing

@testable import BrokerNetwork

struct SessionTests {
    private func session(_ securityProtocol: SecurityProtocol) -> Session {
        Session(
            AuthenticationContext(
                listener: "L", host: "192.0.2.1", localHost: "192.0.2.2", localPort: 9092,
                securityProtocol: securityProtocol))
    }

    private let alice = SASLLogin(mechanism: "PLAIN", user: "alice")

    @Test func `a request that came in time is not served long after the login has ended`() {
        var session = session(.saslPlaintext)
        _ = session.loggedIn(alice, until: 100)
        let soon = session.isOver(readAt: 99, takenUpAt: 5000)
        let late = session.isOver(readAt: 99, takenUpAt: 60_100)
        #expect(!soon && late)
    }

    @Test func `a client is identified once it has shown what its listener wants, and not before`() {
        let certificate = ClientCertificate(subject: "CN=alice", der: [1])
        for securityProtocol in SecurityProtocol.allCases {
            var session = session(securityProtocol)
            var isIn = false
            if securityProtocol != .plaintext { session.identified() }
            if securityProtocol.usesTLS {
                #expect(session.stage == .handshaking)
                isIn = session.loggedIn(alice, until: nil)
                #expect(!isIn)
                session.handshakeEnded(with: TLSPeer(certificate: certificate))
                #expect(session.facts.certificate == certificate)
            }
            if securityProtocol.usesSASL {
                #expect(session.stage == .authenticating)
                session.identified()
                #expect(session.stage == .authenticating)
                isIn = session.loggedIn(alice, until: nil)
                #expect(isIn)
                #expect(session.facts.login == alice)
            } else {
                isIn = session.loggedIn(alice, until: nil)
                #expect(!isIn)
            }
            #expect(session.stage == .authenticated)
            session.identified()
            #expect(session.stage == .open)
        }
    }

    @Test func `who logs in again goes on for as long as that allows, as the same user`() {
        var session = session(.saslPlaintext)
        var isIn = false
        isIn = session.loggedIn(alice, until: 100)
        #expect(isIn)
        session.identified()
        #expect(!session.isOver(readAt: 99, takenUpAt: 99))
        #expect(session.isOver(readAt: 100, takenUpAt: 100))
        isIn = session.loggedIn(SASLLogin(mechanism: "PLAIN", user: "bob"), until: 900)
        #expect(!isIn)
        #expect(session.stage == .open)
        isIn = session.loggedIn(alice, until: 200)
        #expect(isIn)
        #expect(session.stage == .authenticated)
        #expect(!session.isOver(readAt: 199, takenUpAt: 199))
    }

    @Test func `a connection that takes no files gets their bytes, all or none`() throws {
        let file = try #require(tmpfile())
        defer { fclose(file) }
        fputs("0123456789", file)
        fflush(file)
        let descriptor = StorageDescriptor(number: fileno(file)) { _ in }
        #expect(StorageRegion(descriptor: descriptor, offset: 3, count: 7).bytes() == ByteBuffer(string: "3456789"))
        #expect(StorageRegion(descriptor: descriptor, offset: 3, count: 8).bytes() == nil)
    }
}
