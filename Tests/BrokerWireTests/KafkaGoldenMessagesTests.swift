import BrokerTestKit
import BrokerWire
import Foundation
import NIOCore
import ProtocolGenerator
import Testing

/// Messages in the bytes that Apache Kafka 4.3.1 writes; see `Tests/Fixtures/Wire/README.md`.
struct KafkaGoldenMessagesTests {
    private struct Golden: Decodable {
        var name: String
        var version: Int16
        var variant: String
        var hex: String
    }

    private static let types = Dictionary(uniqueKeysWithValues: WireRegistry.messages.map { ($0.messageName, $0) })

    /// The first is kept as JSON in a file, the second is a part of what is `ControlRecordKey` here.
    private static let notMessages: Set<String> = ["QuorumStateData", "ControlRecordTypeSchema"]

    private static let unused = Result {
        Set(try Support.generator().schemas.filter { !$0.isInUse }.flatMap(\.messages).map(\.name))
    }

    private static func read(_ file: String) throws -> [Golden] {
        let url = Support.packageRoot.appendingPathComponent("Tests/Fixtures/Wire/\(file).jsonl")
        let decoder = JSONDecoder()
        return try String(contentsOf: url, encoding: .utf8).split(separator: "\n").map {
            try decoder.decode(Golden.self, from: Data($0.utf8))
        }
    }

    /// Tagged fields 1000 and 70000, which no message has, and none in their place.
    private static let (unknownTags, noTags) = ("02e80707756e6b6e6f776ef0a20400", "00")

    /// What a message is to become when it is read and written: requests and answers drop what they do not know.
    private static func expected(_ golden: Golden, _ type: any WireMessage.Type) -> String {
        guard golden.variant == "unknownTags", type is any WireRequest.Type || type is any WireResponse.Type else {
            return golden.hex
        }
        return golden.hex.replacing(unknownTags, with: noTags)
    }

    @Test(arguments: ["protocol", "metadata", "raft", "group", "transaction", "share"])
    func `what Kafka writes is read whole and written back to the byte`(file: String) throws {
        let all = try Self.read(file)
        #expect(!all.isEmpty || file == "raft")
        let others = try Self.notMessages.union(Self.unused.get())
        for golden in all where !others.contains(golden.name) {
            let name = "\(golden.name) v\(golden.version) \(golden.variant)"
            guard let type = Self.types[golden.name] else {
                Issue.record("there is no message \(name)")
                continue
            }
            // Kafka calls it unstable, and does not serve it either.
            if golden.name.hasPrefix("InitProducerId"), golden.version == 6 { continue }
            do {
                let again = try Self.roundTrip(type, ByteBuffer(hex: golden.hex), version: golden.version)
                #expect(again.hex == Self.expected(golden, type), "\(name)")
            } catch { Issue.record("\(name): \(error)") }
        }
    }

    private static func roundTrip<Message: WireMessage>(
        _ type: Message.Type, _ bytes: ByteBuffer, version: Int16
    ) throws(WireError) -> ByteBuffer {
        try type.decode(bytes, version: version).encode(version: version)
    }
}
