import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import BrokerWorld
import NIOCore
import Synchronization

extension OutboundConnection {
    /// Logs in; answers the connection if the other side lets this one in.
    func result(of login: OutboundSecurity.Login) async -> Result<OutboundConnection, OutboundError> {
        isLoggingIn.store(true, ordering: .relaxed)
        defer { isLoggingIn.store(false, ordering: .relaxed) }
        do throws(OutboundError) {
            link.loggedIn(for: try await logIn(login)) { [weak self] in
                asynchronously { [self] in _ = await self?.result(of: login) }
            }
            return .success(self)
        } catch {
            link.close(because: error)
            return .failure(error)
        }
    }

    /// Answers for how many milliseconds the login is good; 0 for ever.
    private func logIn(_ login: OutboundSecurity.Login) async throws(OutboundError) -> Int64 {
        let agreed = try await send(SaslHandshakeRequest(mechanism: login.mechanism), within: 1...1)
        guard agreed.errorCode == .none else {
            let theirs = agreed.mechanisms.isEmpty ? "no mechanism" : agreed.mechanisms.joined(separator: ", ")
            throw OutboundError(
                .notAuthenticated, "\(address) does not let clients log in by \(login.mechanism); it offers \(theirs)")
        }
        do {
            var client = try login.begin()
            var last: SaslAuthenticateResponse?
            while let message = try await client.respond(to: last.map { Array(buffer: $0.authBytes) }) {
                let response = try await send(SaslAuthenticateRequest(authBytes: ByteBuffer(bytes: message)))
                guard response.errorCode == .none else {
                    throw PluginError.reject(response.errorMessage ?? "\(response.errorCode)")
                }
                last = response
            }
            return last?.sessionLifetimeMs ?? 0
        } catch let error as OutboundError {
            // A connection that is lost is no wrong password.
            throw error
        } catch {
            throw OutboundError(.notAuthenticated, "cannot log in at \(address): \(error)")
        }
    }
}
