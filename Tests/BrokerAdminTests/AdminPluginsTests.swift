import BrokerPluginAPI
import DefaultPlugins
import SASLPlain
import Testing

@testable import BrokerAdmin

struct AdminPluginsTests {
    private struct Directory: PasswordMechanism {
        static let name = "directory"
        static let summary = "Asks a server."

        init(_ configuration: NoConfiguration) throws(PluginError) { throw .reject("Which server?") }

        func isRight(password: String, of user: String, on connection: AuthenticationContext) -> Bool { false }
    }

    @Test func `commands log in by a replaced mechanism that only the broker can make`() throws {
        let plugins = try PluginSet {
            DefaultPlugins()
            Replace(Plain.self, with: Directory.self)
        }
        let names = AdminPlugins.$current.withValue(plugins) { AdminPlugins.mechanisms.map { type(of: $0).name } }
        #expect(names.contains("plain"))
    }
}
