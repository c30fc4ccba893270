package import BrokerPrimitives

/// The topics that a pattern stands for, as of a version of the metadata.
///
/// Whoever brings a heartbeat brings this up to date first, by a ``TopicSearch``: groups are not held up for it.
package struct TopicMatcher: Sendable {
    package let pattern: String
    package private(set) var names: Set<String> = []
    /// Nil until the first search, if it is from the log.
    fileprivate var compiled: NamePattern?
    /// −1 while it is to be held against all topics.
    package private(set) var version: Int64 = -1
    /// When that was done last, on the monotonic clock. What a member may know of can change without the metadata.
    private var updatedAt: Int64 = .min / 2

    package init(_ pattern: String) throws(KafkaError) {
        self.pattern = pattern
        compiled = try NamePattern(pattern)
    }

    /// A log has thousands that are superseded, and each can take milliseconds to compile.
    init(recorded pattern: String) { self.pattern = pattern }

    /// About how much memory it takes.
    var byteCount: Int { ((compiled?.steps.count ?? 0) + names.count) * 100 + pattern.utf8.count * 10 }

    /// What a search is to begin with; nil if none is needed.
    func outdated(by topics: SubscribableTopics, orAfter interval: Int64, at now: Int64) -> TopicMatcher? {
        var outdated = self
        if now - updatedAt >= interval { outdated.version = -1 } else if version >= topics.version { return nil }
        return outdated
    }

    /// Before its first search that is so for any topic.
    func mayStand(for topic: String) -> Bool { version < 0 || names.contains(topic) }

    fileprivate mutating func take(_ names: Set<String>, version: Int64, at now: Int64) {
        if self.version < 0 { updatedAt = now }
        (self.names, self.version) = (names, version)
    }

    /// Whether one name can take milliseconds.
    fileprivate var isLarge: Bool { compiled?.steps.count ?? 0 > 200 }
}

/// Finds the topics of patterns among all that a client may know of in a version of the metadata, some at a time: where there are
/// many, others who look for theirs take turns with it.
package struct TopicSearch: Sendable {
    /// Those whose topics are found, and those that are still to be looked at.
    package private(set) var matchers: [TopicMatcher]
    /// Whether the last turn got through few names, or the first may: usual patterns take about a step for a letter.
    package private(set) var isCostly: Bool
    /// In steps of patterns that are followed. The first is short: it is taken before anything is known of the cost.
    private var turn = 3_000
    private let names: [String]
    private let version: Int64
    private let now: Int64
    private var matcher = 0
    private var position = 0
    private var search: NameMatcher?
    private var found: Set<String> = []
    /// For the patterns that are done.
    private var foundCount = 0

    /// About how much memory it takes.
    package var byteCount: Int { 16 * names.count + 48 * (foundCount + found.count) }

    /// - Parameter now: on the monotonic clock, in milliseconds.
    package init(_ matchers: [TopicMatcher], among names: [String], version: Int64, at now: Int64) {
        (self.matchers, self.names, self.version, self.now) = (matchers, names, version, now)
        isCostly = matchers.contains(where: \.isLarge)
    }

    /// Goes on for some milliseconds at most; answers whether everything is found, or more than a group may have.
    package mutating func advance() -> Bool {
        if let next = matchers.firstIndex(where: { $0.compiled == nil }) {
            matchers[next].compiled = (try? NamePattern(matchers[next].pattern)) ?? NamePattern()
            isCostly = isCostly || matchers[next].isLarge
            return false
        }
        var budget = exchange(&turn, with: 100_000)
        while matcher < matchers.count, foundCount <= ConsumerGroup.maximumNameCount,
            let pattern = matchers[matcher].compiled
        {
            var search = search ?? NameMatcher(pattern)
            let (begun, first) = (search.cost, position)
            while position < names.count, search.cost - begun < budget {
                if search.matches(names[position]) { found.insert(names[position]) }
                position += 1
            }
            budget -= search.cost - begun
            guard position == names.count else {
                self.search = search
                isCostly = search.cost - begun > 1_000 * (position - first)
                return false
            }
            matchers[matcher].take(found, version: version, at: now)
            foundCount += found.count
            (self.search, found, position) = (nil, [], 0)
            matcher += 1
        }
        return true
    }
}
