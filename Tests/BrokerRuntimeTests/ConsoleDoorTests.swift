import Authorizers
import BrokerMetadata
import BrokerPluginAPI
import BrokerPrimitives
import DefaultPlugins
import Testing

@testable import BrokerRuntime

struct ConsoleDoorTests {
    private struct Office: AclAuthorizer {
        func aclsChanged(adding added: [AccessControlEntry], removing removed: [AccessControlEntry]) {}

        func authorize(_ actions: [AuthorizableAction], for context: RequestContext) -> [AuthorizationResult] {
            actions.map { _ in context.host == "127.0.0.1" ? .allowed : .denied }
        }
    }

    @Test(arguments: [false, true])
    func `a login is not enough where an authorizer adds to the ACLs`(adds: Bool) async throws {
        let broker = try await TestBroker().start()
        let settings = ["http.console": "read-only", "sasl.enabled.mechanisms": "PLAIN"]
        let config = try BrokerConfig(layers: [settings], plugins: PluginSet(edits: DefaultPlugins().edits))
        var plugins = try BrokerPlugins(config)
        plugins.authorizer = adds ? Office() : ClusterAcls(.init())
        let listener = Endpoint(name: "SASL_PLAINTEXT", host: "127.0.0.1", port: 1)
        let door = try ConsoleDoor(
            LiveBrokerConfig(config), bound: [listener], plugins: plugins, metadata: broker.metadata)
        #expect(door?.isGuardedByLogin == !adds)
        await broker.stop()
    }
}
