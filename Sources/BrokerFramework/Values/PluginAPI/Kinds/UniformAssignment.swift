import BrokerModel

extension GroupAssignmentRequest {
    /// About as many partitions for each member as for any other that could have them, with as few moved as that takes: what is done
    /// where an assignor fails, and what one can build on that only leaves members or partitions out.
    public func uniform() -> [String: Set<AssignablePartition>] {
        let isHomogeneous = members.allSatisfy { $0.topics == members[0].topics }
        var assignment = keptPartitions(isHomogeneous: isHomogeneous)
        let taken = Set(assignment.joined())
        let subscribers = subscribers
        var counts = assignment.map(\.count)
        // Who has the fewest takes the next one. Topics that few could read come first: the others can still make good for them.
        let open = partitions.filter { !taken.contains($0) }.sorted {
            let (left, right) = (subscribers[$0.topicID]?.count ?? 0, subscribers[$1.topicID]?.count ?? 0)
            return (left, $0.topicID, $0.partition) < (right, $1.topicID, $1.partition)
        }
        func hasFewer(_ left: Int, _ right: Int) -> Bool { (counts[left], left) < (counts[right], right) }
        // Both lines are in that order: who has taken one has no fewer than who took one before.
        var (readers, waiting, served): ([Int], ArraySlice<Int>, ArraySlice<Int>) = ([], [], [])
        for partition in open {
            guard let wanted = subscribers[partition.topicID] else { continue }
            if wanted != readers { (waiting, served) = (wanted.sorted(by: hasFewer)[...], []) }
            readers = wanted
            let takesAgain =
                waiting.isEmpty || !served.isEmpty && hasFewer(served[served.startIndex], waiting[waiting.startIndex])
            let index = takesAgain ? served.removeFirst() : waiting.removeFirst()
            served.append(index)
            assignment[index].insert(partition)
            counts[index] += 1
        }
        level(&assignment, &counts, subscribers)
        return Dictionary(zip(members.map(\.id), assignment)) { $0.union($1) }
    }

    /// What each member has and may keep: no more than its share where all subscribe to the same.
    private func keptPartitions(isHomogeneous: Bool) -> [Set<AssignablePartition>] {
        var unclaimed = Set(partitions)
        let count = unclaimed.count
        let (share, rest) = members.isEmpty ? (0, 0) : count.quotientAndRemainder(dividingBy: members.count)
        var extras = rest
        return members.map { member in
            // The leader of a classic group may have given out anything, and twice.
            let own = member.partitions.filter { member.topics.contains($0.topicID) && unclaimed.remove($0) != nil }
            guard isHomogeneous, own.count > share else { return own }
            let keepsExtra = extras > 0
            if keepsExtra { extras -= 1 }
            return Set(
                own.sorted { ($0.topicID, $0.partition) < ($1.topicID, $1.partition) }
                    .prefix(share + (keepsExtra ? 1 : 0)))
        }
    }

    /// Moves partitions from who has most to who has fewest, while that makes them more alike.
    private func level(
        _ assignment: inout [Set<AssignablePartition>], _ counts: inout [Int], _ subscribers: [TopicID: [Int]]
    ) {
        var moved = true
        // Other groups wait meanwhile: about a second. What is left uneven then is for the next rebalance.
        var comparisons = 50_000_000
        // Along a chain of subscriptions it could go on for thousands of rounds.
        for _ in 0..<20 where moved {
            moved = false
            // How many the reader of a topic had who had fewest, when it was last looked for.
            var fewest: [TopicID: Int] = [:]
            for giver in members.indices.sorted(by: { (counts[$1], $0) < (counts[$0], $1) }) where counts[giver] > 1 {
                let own = assignment[giver].sorted { ($0.topicID, $0.partition) < ($1.topicID, $1.partition) }
                for partition in own where counts[giver] - fewest[partition.topicID, default: 0] > 1 {
                    let readers = subscribers[partition.topicID] ?? []
                    comparisons -= readers.count
                    guard comparisons >= 0, let taker = readers.min(by: { (counts[$0], $0) < (counts[$1], $1) }) else {
                        return
                    }
                    fewest[partition.topicID] = counts[taker]
                    guard counts[giver] - counts[taker] > 1 else { continue }
                    assignment[giver].remove(partition)
                    assignment[taker].insert(partition)
                    counts[giver] -= 1
                    counts[taker] += 1
                    moved = true
                }
            }
        }
    }
}
