import BrokerModel

extension GroupAssignmentRequest {
    /// About as many partitions for each member as for any other that could have them, with as few moved as that takes: what is done
    /// where an assignor fails, and what one can build on that only leaves members or partitions out.
    public func uniform() -> [String: Set<AssignablePartition>] {
        let isHomogeneous = members.allSatisfy { $0.topics == members[0].topics }
        var assignment = keptPartitions(isHomogeneous: isHomogeneous)
        let taken = Set(assignment.values.joined())
        var subscribers: [TopicID: [Int]] = [:]
        if isHomogeneous {
            let all = Array(members.indices)
            for topic in members.first?.topics ?? [] { subscribers[topic] = all }
        } else {
            for index in members.indices {
                for topic in members[index].topics { subscribers[topic, default: []].append(index) }
            }
        }
        var counts = members.map { assignment[$0.id]?.count ?? 0 }
        // Who has the fewest takes the next one. Topics that few could read come first: the others can still make good for them.
        let open = partitions.filter { !taken.contains($0) }.sorted {
            let (left, right) = (subscribers[$0.topicID]?.count ?? 0, subscribers[$1.topicID]?.count ?? 0)
            return (left, $0.topicID, $0.partition) < (right, $1.topicID, $1.partition)
        }
        for partition in open {
            guard let index = subscribers[partition.topicID]?.min(by: { (counts[$0], $0) < (counts[$1], $1) }) else {
                continue
            }
            assignment[members[index].id, default: []].insert(partition)
            counts[index] += 1
        }
        level(&assignment, &counts, subscribers)
        return assignment
    }

    /// What each member has and may keep: no more than its share where all subscribe to the same.
    private func keptPartitions(isHomogeneous: Bool) -> [String: Set<AssignablePartition>] {
        var unclaimed = Set(partitions)
        let count = unclaimed.count
        let (share, rest) = members.isEmpty ? (0, 0) : count.quotientAndRemainder(dividingBy: members.count)
        var extras = rest
        var kept: [String: Set<AssignablePartition>] = [:]
        for member in members {
            // The leader of a classic group may have given out anything, and twice.
            let own = member.partitions.filter { member.topics.contains($0.topicID) && unclaimed.remove($0) != nil }
            guard isHomogeneous, own.count > share else {
                kept[member.id] = own
                continue
            }
            let keepsExtra = extras > 0
            if keepsExtra { extras -= 1 }
            kept[member.id] = Set(
                own.sorted { ($0.topicID, $0.partition) < ($1.topicID, $1.partition) }
                    .prefix(share + (keepsExtra ? 1 : 0)))
        }
        return kept
    }

    /// Moves partitions from who has most to who has fewest, while that makes them more alike.
    private func level(
        _ assignment: inout [String: Set<AssignablePartition>], _ counts: inout [Int], _ subscribers: [TopicID: [Int]]
    ) {
        var moved = true
        // Along a chain of subscriptions it could go on for thousands of rounds.
        for _ in 0..<20 where moved {
            moved = false
            for giver in members.indices.sorted(by: { (counts[$1], $0) < (counts[$0], $1) }) where counts[giver] > 1 {
                let own = (assignment[members[giver].id] ?? [])
                    .sorted { ($0.topicID, $0.partition) < ($1.topicID, $1.partition) }
                for partition in own {
                    let taker = subscribers[partition.topicID]?.min { (counts[$0], $0) < (counts[$1], $1) }
                    guard let taker, counts[giver] - counts[taker] > 1 else { continue }
                    assignment[members[giver].id]?.remove(partition)
                    assignment[members[taker].id, default: []].insert(partition)
                    counts[giver] -= 1
                    counts[taker] += 1
                    moved = true
                }
            }
        }
    }
}
