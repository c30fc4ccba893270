import BrokerMetadata
import BrokerPrimitives
import BrokerRuntime
import BrokerWire
import Testing

struct MetadataCacheTests {
    @Test func `it tells which topics are new, or that it does not know any more`() throws {
        let cache = MetadataCache()
        var (image, generator) = (MetadataImage(), SystemRandomNumberGenerator())
        func make(_ names: [String]) throws {
            var delta = MetadataDelta()
            for name in names {
                try image.apply(.topic(TopicRecord(name: name, topicID: .random(using: &generator))), to: &delta)
            }
            image.offset += 1
            cache.publish(image, delta)
        }
        for name in ["a", "b", "c"] { try make([name]) }
        #expect([-1, 0, 1, 2].map(cache.topicsMade(after:)) == [nil, ["c", "b"], ["c"], []])
        try make((0..<6000).map { "t\($0)" })
        #expect([2, 3].map(cache.topicsMade(after:)) == [nil, []])
    }
}
