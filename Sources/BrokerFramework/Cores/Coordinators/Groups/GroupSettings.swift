import BrokerPrimitives
/// What the configuration says about groups. Times are in milliseconds.
package struct GroupSettings: Sendable {
    /// `group.initial.rebalance.delay.ms`
    package var initialRebalanceDelay: Int64 = 3_000
    /// `group.min.session.timeout.ms` and `group.max.session.timeout.ms`
    package var sessionTimeouts: ClosedRange<Int32> = 6_000...1_800_000
    /// `group.max.size`
    package var maximumSize = Int(Int32.max)
    /// `group.consumer.assignment.interval.ms`, for members of the older protocol.
    package var assignmentInterval: Int64 = 1_000
    /// `group.consumer.max.size`
    package var maximumConsumerGroupSize = Int(Int32.max)
    /// `group.consumer.session.timeout.ms`, for members that were there before the log was loaded.
    package var consumerSessionTimeout: Int64 = 45_000
    /// The same for a group that has one of its own.
    package var ownSessionTimeout: @Sendable (String) -> Int64? = { _ in nil }
    /// `group.consumer.regex.refresh.interval.ms`
    package var patternRefreshInterval: Int64 = 600_000
    /// Whether groups become ones of the newer protocol with the first member that speaks it, and whether they go back with the last:
    /// `group.consumer.migration.policy`.
    package var upgradesGroups = true
    package var downgradesGroups = true
    /// `offset.metadata.max.bytes`
    package var maximumOffsetMetadataByteCount = 4_096
    /// `offsets.retention.minutes`
    package var offsetsRetention: Int64 = 7 * 24 * 3_600_000
    /// `offsets.retention.check.interval.ms`
    package var retentionCheckInterval: Int64 = 600_000

    /// How long a member that has not been told its id may wait in a rebalance before it is thought to be gone.
    package static let newMemberJoinTimeout: Int64 = 300_000
    /// How often, at most, a rebalance looks again whether the static members it waits for have come or gone. Clients
    /// choose how long a rebalance takes, and may choose 0.
    package static let shortestWaitForStaticMembers: Int64 = 1_000
    /// How many ids may be given out in one group to members that have not come back with them.
    package static let maximumPendingMembers = 10_000
    /// The most bytes of member metadata in one group, with the names of the protocols that they are for. Kafka has no such
    /// limit, and so no defence.
    package static let maximumMetadataByteCount = 64 << 20
    /// How many ways of assigning a member may know. Clients know a handful.
    package static let maximumProtocolCount = 100
    /// The most bytes that a group's name may take in the records of one commit, each of which repeats it.
    package static let maximumRepeatedNameByteCount = 4 << 20

    /// How many members a group may have whatever is configured: one step may write records of all, each with the group's id.
    static func mostMembers(of id: String) -> Int { (16 << 20) / (512 + weight(of: id)) }

    /// As how many bytes an id counts: one that is not ASCII is normalized whenever it is looked up, as for each record.
    static func weight(of id: String) -> Int { id.utf8.count * (id.isASCII ? 1 : 16) }

    package init() {}
}
