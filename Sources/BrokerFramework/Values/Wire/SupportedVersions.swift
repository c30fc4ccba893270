/// The versions of each API that a broker answers, as ApiVersions told them.
public struct SupportedVersions: Sendable, Equatable {
    private let ranges: [Int16: ClosedRange<Int16>]

    package init(_ keys: [ApiVersionsResponse.ApiVersion]) {
        let offered = keys.filter { $0.minVersion <= $0.maxVersion }
        ranges = Dictionary(offered.map { ($0.apiKey, $0.minVersion...$0.maxVersion) }) { _, last in last }
    }

    /// The broker's range; nil if it does not have the API.
    public subscript(key: APIKey) -> ClosedRange<Int16>? { ranges[key.rawValue] }

    /// The newest version that both sides speak; nil if there is none.
    ///
    /// - Parameter limit: the versions that can say what is to be said.
    package func newest<Request: WireRequest>(
        of request: Request.Type, within limit: ClosedRange<Int16> = Request.validVersions
    ) -> Int16? {
        guard Request.validVersions.overlaps(limit) else { return nil }
        let ours = Request.validVersions.clamped(to: limit)
        guard let theirs = self[Request.apiKey], theirs.overlaps(ours) else { return nil }
        return min(ours.upperBound, theirs.upperBound)
    }
}
