import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerPrimitives
import BrokerWire
import Logging
import Testing

@testable import BrokerRuntime

struct ActiveControllerTests {
    @Test func `leaders move back, however often somebody allows unclean elections`() throws {
        let settings = Controller.Settings(config: try BrokerConfig(layers: []), placer: nil)
        var active = ActiveController(Controller(image: MetadataImage(), settings: settings), at: 0)
        let topic = KafkaUUID(high: 7, low: 7)
        try active.decided([
            .registerBroker(.init(brokerID: 1, brokerEpoch: 1, fenced: false)),
            .registerBroker(.init(brokerID: 2, brokerEpoch: 2, fenced: false)),
            .topic(.init(name: "t", topicID: topic)),
            .partition(.init(partitionID: 0, topicID: topic, replicas: [1, 2], isr: [1, 2], leader: 2)),
            .config(.setting("unclean.leader.election.enable", to: "true", of: ConfigResource(.topic, "t"))),
        ])
        let elections = active.elections(at: 300_000, Logger(label: "test"))
        try active.decided(elections)
        #expect(active.controller.image.topics["t"]?.partitions[0].leader == 1)
    }
}
