import BrokerPrimitives
import BrokerWire

extension GroupMember {
    /// When `ticked` has something to do if nothing else happens; nil for never.
    var wakeAt: Int64? {
        guard phase.isActive else { return nil }
        var times = [lastPoll.later(by: group.maximumPollIntervalMilliseconds)]
        switch coordinator {
        case .unknown(let time) where needsCoordinator: times.append(time)
        case .known:
            if phase == .wantsJoin { times.append(retryAt) }
            if beats, awaitedHeartbeat == nil { times.append(nextHeartbeat) }
            if watches { times.append(nextWatch) }
        default: break
        }
        if beats { times.append(lastSign.later(by: group.sessionTimeoutMilliseconds)) }
        return times.min()
    }

    var nextHeartbeat: Int64 { lastHeartbeat.later(by: group.heartbeatIntervalMilliseconds) }

    /// Whether the coordinator has to hear from the member. While it joins and syncs, those requests are the sign.
    var beats: Bool {
        guard generation >= 0, !isLost else { return false }
        switch phase {
        case .handingOver, .planning, .received, .givingUp, .stable: return true
        case .idle, .outside, .wantsJoin, .joining, .syncing, .fenced: return false
        }
    }

    private var needsCoordinator: Bool { phase == .wantsJoin || beats }

    private var watches: Bool { phase == .stable && awaitedCount == nil && (leadership != nil || followsNewTopics) }

    /// Does what waits for nothing but the time and the coordinator.
    mutating func pursue() {
        if needsCoordinator, case .unknown(let time) = coordinator, time <= now {
            coordinator = .lookedFor
            effects.append(.findCoordinator)
        }
        guard coordinator == .known else { return }
        if phase == .wantsJoin, retryAt <= now { join() }
        if beats, awaitedHeartbeat == nil, nextHeartbeat <= now {
            lastHeartbeat = now
            let request = number()
            awaitedHeartbeat = request
            effects.append(
                .heartbeat(
                    request: request,
                    HeartbeatRequest(
                        groupID: group.groupID, generationID: generation, memberID: memberID,
                        groupInstanceID: group.groupInstanceID)))
        }
        if watches, nextWatch <= now {
            count()
        }
    }

    mutating func number() -> Int {
        nextRequest += 1
        return nextRequest
    }

    mutating func count() {
        let request = number()
        awaitedCount = request
        effects.append(.countPartitions(request: request, leadership?.topics ?? []))
    }

    mutating func ticked(isPolling: Bool) {
        if isPolling { lastPoll = now }
        guard phase.isActive else { return }
        if now &- lastPoll >= group.maximumPollIntervalMilliseconds {
            // A member that does not poll holds up its partitions. A static one is expected back.
            depart("the longest time between polls is over")
            return lose(keepsID: false)
        }
        if beats, now &- lastSign >= group.sessionTimeoutMilliseconds {
            // The coordinator has not answered for so long that it is somewhere else, or has given the member up: the
            // one that is found now will tell.
            lastSign = now
            forgetCoordinator()
        }
    }
}
