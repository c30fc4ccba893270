import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import NIOCore

extension OutboundConnection {
    /// Logs in; answers the connection if the other side lets this one in.
    func result(of login: OutboundSecurity.Login) async -> Result<OutboundConnection, OutboundError> {
        do throws(OutboundError) {
            try await logIn(login)
            return .success(self)
        } catch {
            close()
            return .failure(error)
        }
    }

    private func logIn(_ login: OutboundSecurity.Login) async throws(OutboundError) {
        let agreed = try await send(SaslHandshakeRequest(mechanism: login.mechanism), within: 1...1)
        guard agreed.errorCode == .none else {
            let theirs = agreed.mechanisms.isEmpty ? "no mechanism" : agreed.mechanisms.joined(separator: ", ")
            throw OutboundError(
                .notAuthenticated, "\(address) does not let clients log in by \(login.mechanism); it offers \(theirs)")
        }
        do {
            var client = try login.begin()
            var challenge: [UInt8]?
            while let message = try await client.respond(to: challenge) {
                challenge = try await answer(to: message)
            }
        } catch let error as OutboundError {
            // A connection that is lost is no wrong password.
            throw error
        } catch {
            let reason = (error as? PluginError)?.message ?? "\(error)"
            throw OutboundError(.notAuthenticated, "cannot log in at \(address): \(reason)")
        }
    }

    private func answer(to message: [UInt8]) async throws -> [UInt8] {
        let response = try await send(SaslAuthenticateRequest(authBytes: ByteBuffer(bytes: message)))
        guard response.errorCode == .none else {
            throw PluginError.reject(response.errorMessage ?? "\(response.errorCode)")
        }
        let lifetime = response.sessionLifetimeMs
        if lifetime > 0 { retire(afterMilliseconds: lifetime - lifetime / 5) }
        return Array(buffer: response.authBytes)
    }
}
