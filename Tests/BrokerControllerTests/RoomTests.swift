import BrokerController
import BrokerMetadata
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import NIOCore
import Testing

/// What the metadata may grow to on nodes with 16 MiB of memory.
struct RoomTests {
    private var cluster: Cluster

    init() throws {
        cluster = try Cluster(brokers: 1)
        var settings = cluster.controller.settings
        settings.memoryByteCount = 16 << 20
        cluster.controller = Controller(image: cluster.controller.image, settings: settings)
    }

    /// Commits the records if there is room for them.
    private mutating func fits(_ records: [MetadataRecord]) throws -> Bool {
        var next = cluster
        try next.commit(records)
        do { try cluster.controller.checkRoom(for: records, leadingTo: next.controller.image) } catch { return false }
        cluster = next
        return true
    }

    @Test(arguments: [(1, 128), (97, 5)])
    mutating func `topics and their partitions fit into a third of the memory`(width: Int32, most: Int) throws {
        for number in 0...most {
            let request = CreateTopicsRequest(topics: [.automatic("t\(number)", partitions: width)])
            let records = cluster.controller.createTopics(request, for: .asker(), generator: &cluster.generator).records
            #expect(try fits(records) == (number < most))
        }
    }

    @Test(arguments: [(1, 82, true), (1, 83, false), (42, 1, true), (43, 1, false)])
    mutating func `routed topics fit into a sixth of the memory`(count: Int, width: Int32, fits: Bool) throws {
        let names = (0..<count).map { "t\($0)" }
        for name in names {
            #expect(try cluster.create(.automatic(name, partitions: width)).map(\.errorCode) == [.none])
        }
        let change = names.map {
            MetadataRecord.config(.setting("partitioner.mode", to: "route", of: .init(.topic, $0)))
        }
        try cluster.commit(change)
        #expect(((try? cluster.controller.intakes(after: change, using: &cluster.generator)) != nil) == fits)
    }

    @Test(arguments: [("aa", "aa", 33), ("a,", "aa", 0), ("aa", "é", 1)])
    mutating func `a config counts for the work that it makes`(unit: String, last: String, most: Int) throws {
        for number in 0...most {
            let (value, topic) = (String(repeating: unit, count: 16_000) + last, ConfigResource(.topic, "t\(number)"))
            #expect(try fits([.config(.setting("partitioner.vip.keys", to: value, of: topic))]) == (number < most))
        }
    }

    @Test mutating func `a list that topics leave to the brokers counts for each of them`() throws {
        func keys(_ count: Int) -> [MetadataRecord] {
            [
                .config(
                    .setting("partitioner.vip.keys", to: String(repeating: "a,", count: count), of: .init(.broker, "")))
            ]
        }
        func creation(_ name: String) -> [MetadataRecord] {
            let request = CreateTopicsRequest(topics: [.automatic(name, partitions: 1)])
            return cluster.controller.createTopics(request, for: .asker(), generator: &cluster.generator).records
        }
        #expect(try fits(keys(1000)))
        for number in 0...8 { #expect(try fits(creation("t\(number)")) == (number < 8)) }
        #expect(try !fits(keys(2000)))
        #expect(try fits(keys(500)))
        #expect(try fits(creation("t8")))
    }

    @Test mutating func `one request has plug-ins made of a long default only so often`() throws {
        let names = (0..<20).map { "t\($0)" }
        for name in names { _ = try cluster.create(.automatic(name, partitions: 1)) }
        let keys = String(repeating: "a,", count: 16_000)
        try cluster.commit([.config(.setting("partitioner.vip.keys", to: keys, of: .init(.broker, "")))])
        let creation = CreateTopicsRequest(topics: names.map { .automatic("new-\($0)", partitions: 1) })
        let created = cluster.controller.createTopics(creation, for: .asker(), generator: &cluster.generator).reply
        let change = AlterConfigsRequest(resources: names.map { .init(resourceType: 2, resourceName: $0, configs: []) })
        let changed = cluster.controller.alterConfigs(change, for: .broker).reply
        let expected: [ErrorCode] = names.indices.map { $0 < 9 ? .none : .policyViolation }
        #expect(created.topics.map(\.errorCode) == expected)
        #expect(changed.responses.map(\.errorCode) == expected)
    }

    /// A record with a long name in it, and the one that takes it away.
    private static func records(of kind: String, _ number: UInt64) -> (add: MetadataRecord, remove: MetadataRecord) {
        let name = String(repeating: "n", count: 32_000) + "\(number)"
        switch kind {
        case "quota":
            let entity = ClientQuotaEntity(user: .exactly(name))
            return (
                .clientQuota(.setting("producer_byte_rate", to: 1, of: entity)),
                .clientQuota(.setting("producer_byte_rate", to: nil, of: entity))
            )
        case "acl":
            let acl = AccessControlEntryRecord(
                id: id(number), resourceType: 2, resourceName: name, patternType: 3, principal: "User:a", host: "*",
                operation: 3, permissionType: 3)
            return (.accessControlEntry(acl), .removeAccessControlEntry(.init(id: id(number))))
        case "user":
            return (
                .userScramCredential(.init(name: "\(number)", mechanism: 1, salt: ByteBuffer(string: name))),
                .removeUserScramCredential(.init(name: "\(number)", mechanism: 1))
            )
        default:
            return (
                .delegationToken(.init(renewers: [name], tokenID: "\(number)")),
                .removeDelegationToken(.init(tokenID: "\(number)"))
            )
        }
    }

    @Test(arguments: [("quota", 32), ("acl", 32), ("user", 32), ("token", 16)])
    mutating func `credentials and rules are bounded, and give room back`(kind: String, most: UInt64) throws {
        for number in 0...most { #expect(try fits([Self.records(of: kind, number).add]) == (number < most)) }
        #expect(try fits([Self.records(of: kind, 0).remove]))
        #expect(try fits([Self.records(of: kind, most).add]))
    }
}
