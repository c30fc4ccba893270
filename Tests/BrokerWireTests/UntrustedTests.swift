import BrokerWire
import NIOCore
import Testing

struct UntrustedTests {
    private func isTaken(_ groups: [String]) throws -> Bool {
        var bytes = try DescribeGroupsRequest(groups: groups).encode(version: 5)
        #expect(try DescribeGroupsRequest.decode(bytes, version: 5).groups.count == groups.count)
        return (try? DescribeGroupsRequest.decode(consuming: &bytes, version: 5, isUntrusted: true)) != nil
    }

    @Test(arguments: ["\u{301}", "\u{F73}", "\u{1D16D}"])
    func `a client's text has thirty marks in a row at most`(mark: String) throws {
        let row = "a" + String(repeating: mark, count: 30)
        #expect(try isTaken([row + row]))
        #expect(try !isTaken([row + mark]))
    }

    @Test(arguments: [
        ("name", 1, 4_000, true), ("é", 1, 50, true), ("é", 1, 110, false), ("é", 1_100, 0, false),
        ("n", 300, 200, false), ("name", 1, 4_100, false),
    ])
    func `who is in a hurry takes little that is slow to look up`(
        letter: String, length: Int, partitionCount: Int32, isTaken: Bool
    ) throws {
        let topic = OffsetFetchRequest.OffsetFetchRequestTopic(
            name: String(repeating: letter, count: length), partitionIndexes: Array(0..<partitionCount))
        let bytes = try OffsetFetchRequest(groupID: "g", topics: [topic]).encode(version: 5)
        func decode(isHurried: Bool) -> Bool {
            var bytes = bytes
            return
                (try? OffsetFetchRequest.decode(consuming: &bytes, version: 5, isUntrusted: true, isHurried: isHurried))
                != nil
        }
        #expect(decode(isHurried: false))
        #expect(decode(isHurried: true) == isTaken)
    }

    @Test func `padding buys no more lookups of a slow name`() throws {
        let topic = OffsetFetchRequest.OffsetFetchRequestTopic(
            name: String(repeating: "\u{E9}", count: 100), partitionIndexes: Array(0..<1000))
        var bytes = try OffsetFetchRequest(groupID: "g", topics: [topic]).encode(version: 5)
        bytes.writeRepeatingByte(0, count: 1 << 20)
        #expect(throws: WireError.self) {
            try OffsetFetchRequest.decode(consuming: &bytes, version: 5, isUntrusted: true)
        }
    }

    @Test func `a client names half a million things at most`() throws {
        #expect(try !isTaken(Array(repeating: "name", count: 500_001)))
    }

    @Test func `a client's names that are not ASCII have a megabyte at most`() throws {
        let name = String(repeating: "n", count: 29_998) + "\u{E9}"
        #expect(try isTaken(Array(repeating: name, count: 33)))
        #expect(try !isTaken(Array(repeating: name, count: 34)))
    }

    @Test(arguments: [(100, true), (1_000, false)])
    func `a header has some hundred tagged fields at most`(count: UInt32, isTaken: Bool) throws {
        var header = RequestHeader(requestApiKey: APIKey.apiVersions.rawValue, requestApiVersion: 3)
        header.unknownTaggedFields = (0..<count).map { UnknownTaggedField(tag: $0, bytes: ByteBuffer()) }
        var bytes = try header.encode(version: 2)
        let preamble = try? RequestPreamble.decode(consuming: &bytes)
        #expect((preamble != nil) == isTaken)
    }
}
