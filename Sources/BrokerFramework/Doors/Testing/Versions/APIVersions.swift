public import BrokerWire

/// Which APIs a test broker has, and up to which version: for tests of how a client does with an older broker.
///
/// A version above the cap is neither told to clients nor served.
public struct APIVersions: Sendable, Hashable {
    /// Of Kafka; nil for everything.
    private var release: String?
    private var caps: [APIKey: Int16] = [:]
    private var missing: Set<APIKey> = []

    /// Everything that the broker serves.
    public static let all = APIVersions(release: nil)

    /// What a release of Apache Kafka has: `.kafka("2.8")`. From 2.1, the oldest that today's clients still know, on.
    ///
    /// An unknown release makes the start of the broker fail.
    public static func kafka(_ release: String) -> APIVersions { APIVersions(release: release) }

    /// The same with one API up to `version` and no further.
    public func capping(_ api: APIKey, at version: Int16) -> APIVersions {
        var capped = self
        capped.caps[api] = version
        return capped
    }

    /// The same without some APIs.
    public func without(_ apis: APIKey...) -> APIVersions {
        var reduced = self
        reduced.missing.formUnion(apis)
        return reduced
    }

    /// What is left of the versions of an API.
    var limit: @Sendable (APIKey, ClosedRange<Int16>) -> ClosedRange<Int16>? {
        get throws(TestBrokerError) {
            let released = release.flatMap(KafkaRelease.versions)
            if let release, released == nil {
                throw TestBrokerError(
                    "'\(release)' is no known release of Kafka; known are "
                        + KafkaRelease.all.map(\.key).joined(separator: ", ") + ".")
            }
            return { api, served in
                guard !missing.contains(api), released == nil || released?[api] != nil else { return nil }
                let newest = min(served.upperBound, released?[api] ?? .max, caps[api] ?? .max)
                return newest >= served.lowerBound ? served.lowerBound...newest : nil
            }
        }
    }
}
