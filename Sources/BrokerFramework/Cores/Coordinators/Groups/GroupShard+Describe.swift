package import BrokerWire
internal import NIOCore
internal import OrderedCollections

extension GroupShard {
    /// All groups in one of `states`, or in any if there are none, in no order; their names are in small letters.
    package func list(states: Set<String>) -> [ListGroupsResponse.ListedGroup] {
        var all: [ListGroupsResponse.ListedGroup] = consumerGroups.values.map {
            .init(groupID: $0.id, protocolType: "consumer", groupState: $0.state.rawValue, groupType: "consumer")
        }
        for (id, group) in groups where !group.isTrivial || offsets[id] != nil {
            let type = group.protocolType ?? ""
            all.append(.init(groupID: id, protocolType: type, groupState: group.state.rawValue, groupType: "classic"))
        }
        return all.filter { states.isEmpty || states.contains($0.groupState.lowercased()) }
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

    /// Adds how many groups are in each state, and how many offsets are kept, for the metrics.
    package func count(in census: inout GroupCensus) {
        for group in groups.values { census.groups[group.state, default: 0] += 1 }
        for group in consumerGroups.values { census.consumerGroups[group.state, default: 0] += 1 }
        for known in offsets.values { census.offsetCount += known.count }
        census.rebalanceCount += context.rebalanceCount
    }
}

/// Counts over groups.
package struct GroupCensus: Hashable, Sendable {
    package var groups: [ClassicGroup.State: Int] = [:]
    package var consumerGroups: [ConsumerGroup.State: Int] = [:]
    package var offsetCount = 0
    package var rebalanceCount = 0

    package init() {}
}
