import BrokerMetadata
import BrokerModel
import BrokerWorld

/// Partitions that are not asked for now.
extension ReplicaFetcher {
    /// Does not ask for a partition for a while. Not long at first: as a rule its new leader has not heard yet that it leads.
    ///
    /// Where the cause `mayLast`, as on a full disk, thousands of partitions or large batches are tried so seldom that the others
    /// are still copied: 8 MB a second in all are `wasted`, and each is tried within two minutes.
    func backOff(_ key: Key, mayLast: Bool = false, wasted: Int64 = 0) {
        let milliseconds = state.withLock { state in
            let doubled = min(state.backoffs[key].map { 2 * $0 } ?? 5, surroundings.backoffMilliseconds)
            var milliseconds = max(1, doubled, mayLast ? Int64(state.backoffs.count / 2) : 0)
            if wasted > 0, case let now = surroundings.timers.now() / 1_000_000 {
                state.wasteMadeUpAt = min(max(state.wasteMadeUpAt, now) + wasted / 8_000, now + 120_000)
                milliseconds = max(milliseconds, state.wasteMadeUpAt - now)
            }
            state.backoffs[key] = milliseconds
            return milliseconds
        }
        letRest([key], for: milliseconds)
    }

    func letRest(_ keys: some Collection<Key>, for milliseconds: Int64) {
        guard !keys.isEmpty else { return }
        let (now, grain) = (surroundings.timers.now(), Int64(milliseconds > 500 ? 100_000_000 : 1_000_000))
        let end = surroundings.timers.deadline(afterMilliseconds: milliseconds) / grain * grain
        let isFirst = state.withLock { state in
            for key in keys { state.resting[key] = end }
            state.stirred.formUnion(keys)
            defer { state.restEnds[end, default: []] += keys }
            return state.restEnds[end] == nil
        }
        guard isFirst else { return }
        later((end - now) / 1_000_000 + 1) { fetcher in
            fetcher.state.withLock { state in
                for key in state.restEnds.removeValue(forKey: end) ?? [] where state.resting[key] == end {
                    state.resting[key] = nil
                    state.stirred.insert(key)
                }
            }
            fetcher.begin()
        }
    }

    func isThrottled(_ partition: Partition) -> Bool {
        partition.settings.config.throttledOnFollower.names(partition.topic.partition, on: surroundings.nodeID)
            && !partition.isInSync
    }

    /// Leaves throttled replicas alone while they have had their share. A second at a time: the limit may be raised meanwhile.
    func throttle() {
        let wait = min(surroundings.throttle.note(), 1000)
        guard wait > 0 else { return }
        let awake = state.withLock { state in
            state.partitions.filter { state.resting[$0.key] == nil && !state.caughtUp.contains($0.key) }
        }
        letRest(awake.filter { isThrottled($0.value) }.keys, for: wait)
    }
}
