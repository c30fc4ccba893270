import BrokerPrimitives
package import BrokerWire
internal import NIOCore
internal import OrderedCollections

extension GroupShard {
    /// The kind of group that is served here, as ListGroups names it.
    package static let classicType = "classic"
    /// The kind whose partitions the broker shares out.
    package static let consumerType = "consumer"

    /// All groups in one of `states`, or in any if there are none; names are compared without regard to case.
    package func list(states: [String]) -> [ListGroupsResponse.ListedGroup] {
        let wanted = Set(states.map { $0.lowercased() })
        let consumers = consumerGroups.sorted { $0.key.precedesByBytes($1.key) }.compactMap {
            id, group -> ListGroupsResponse.ListedGroup? in
            guard wanted.isEmpty || wanted.contains(group.state.rawValue.lowercased()) else { return nil }
            return .init(
                groupID: id, protocolType: "consumer", groupState: group.state.rawValue, groupType: Self.consumerType)
        }
        return consumers
            + groups.keys.sorted { $0.precedesByBytes($1) }.compactMap { id in
                guard let group = groups[id], !group.isTrivial || offsets[id] != nil else { return nil }
                guard wanted.isEmpty || wanted.contains(group.state.rawValue.lowercased()) else { return nil }
                return .init(
                    groupID: id, protocolType: group.protocolType ?? "", groupState: group.state.rawValue,
                    groupType: Self.classicType)
            }
    }

    /// What DescribeGroups answers, the operations apart; nil if there is no such group.
    package func describe(_ id: String) -> DescribeGroupsResponse.DescribedGroup? {
        guard let group = groups[id] else { return nil }
        var described = DescribeGroupsResponse.DescribedGroup(
            groupID: id, groupState: group.state.rawValue, protocolType: group.protocolType ?? "")
        let isStable = group.state == .stable
        described.protocolData = isStable ? group.protocolName ?? "" : ""
        described.members = group.members.values.map { member in
            .init(
                memberID: member.id, groupInstanceID: member.instanceID, clientID: member.client.id,
                clientHost: member.client.host,
                memberMetadata: isStable ? member.metadata(for: group.protocolName) : ByteBuffer(),
                memberAssignment: isStable ? member.assignment : ByteBuffer())
        }
        return described
    }

    /// How many groups are in each state, and how many offsets are kept, for the metrics.
    package var census: GroupCensus {
        var census = GroupCensus()
        for group in groups.values { census.groups[group.state, default: 0] += 1 }
        for group in consumerGroups.values { census.consumerGroups[group.state, default: 0] += 1 }
        for known in offsets.values { census.offsetCount += known.count }
        census.rebalanceCount = rebalanceCount
        return census
    }
}

/// Counts over groups.
package struct GroupCensus: Hashable, Sendable {
    package var groups: [ClassicGroup.State: Int] = [:]
    package var consumerGroups: [ConsumerGroup.State: Int] = [:]
    package var offsetCount = 0
    package var rebalanceCount = 0

    package init() {}

    package static func + (left: GroupCensus, right: GroupCensus) -> GroupCensus {
        var sum = left
        sum.groups.merge(right.groups, uniquingKeysWith: +)
        sum.consumerGroups.merge(right.consumerGroups, uniquingKeysWith: +)
        sum.offsetCount += right.offsetCount
        sum.rebalanceCount += right.rebalanceCount
        return sum
    }
}
