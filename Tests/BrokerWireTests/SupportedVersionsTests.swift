import BrokerWire
import Testing

@Suite struct SupportedVersionsTests {
    private func versions(_ range: ClosedRange<Int16>, of key: APIKey = .fetch) -> SupportedVersions {
        SupportedVersions([.init(apiKey: key.rawValue, minVersion: range.lowerBound, maxVersion: range.upperBound)])
    }

    @Test func `the newest version both sides speak is taken`() {
        #expect(versions(0...11).newest(of: FetchRequest.self) == 11)
        #expect(versions(5...99).newest(of: FetchRequest.self) == APIKey.fetch.lastVersion)
        #expect(versions(0...17).newest(of: FetchRequest.self, within: 4...12) == 12)
    }

    @Test func `without a version in common there is none`() {
        #expect(versions(0...3).newest(of: FetchRequest.self) == nil)
        #expect(versions(90...99).newest(of: FetchRequest.self) == nil)
        #expect(versions(13...17).newest(of: FetchRequest.self, within: 4...12) == nil)
        #expect(versions(0...12, of: .produce).newest(of: FetchRequest.self) == nil)
    }

    @Test func `ranges that make no sense are ignored`() {
        let odd = SupportedVersions([.init(apiKey: 1, minVersion: 5, maxVersion: 4)])
        #expect(odd[.fetch] == nil)
    }
}
