import BrokerPrimitives

extension GroupMember {
    // MARK: The coordinator

    mutating func coordinatorFound() {
        guard coordinator == .lookedFor else { return }
        coordinator = .known
        // It should hear of the member at once.
        lastHeartbeat = .min
    }

    mutating func lookupFailed(_ error: ClientError) {
        guard coordinator == .lookedFor else { return }
        failures += 1
        coordinator = .unknown(notBefore: now.later(by: backoff.wait(afterFailures: failures, random: random)))
        if !error.isRetriable { effects.append(.fail(error)) }
    }

    mutating func forgetCoordinator() {
        guard coordinator == .known else { return }
        coordinator = .unknown(notBefore: now)
        awaitedHeartbeat = nil
    }

    /// The coordinator has not answered, or is none any more. The first time it may just have moved; if it happens
    /// again before anything was heard of it, looking for it waits.
    private mutating func missCoordinator() {
        guard coordinator == .known else { return }
        forgetCoordinator()
        failures += 1
        guard failures > 1 else { return }
        let wait = backoff.wait(afterFailures: failures - 1, random: random)
        coordinator = .unknown(notBefore: now.later(by: wait))
    }

    // MARK: Refusals

    /// A join or sync came to nothing, and is begun again after a while.
    mutating func stumble(_ error: ClientError) {
        if [.connectionFailed, .connectionClosed, .timedOut].contains(error.code) { forgetCoordinator() }
        if !error.isRetriable { effects.append(.fail(error)) }
        failures += 1
        phase = .wantsJoin
        retryAt = now.later(by: backoff.wait(afterFailures: failures, random: random))
    }

    /// The coordinator refused a join or sync.
    mutating func refused(_ error: ErrorCode, _ what: String) {
        switch error {
        case .unknownMemberId, .illegalGeneration, .fencedInstanceId:
            expelled(by: error)
        case .rebalanceInProgress where phase == .syncing:
            // The group has begun anew; what the member holds is still its own.
            phase = .wantsJoin
            retryAt = now
        case .notCoordinator, .coordinatorNotAvailable:
            forgetCoordinator()
            stumble(.server(error, what))
        case .rebalanceInProgress, .coordinatorLoadInProgress:
            stumble(.server(.coordinatorLoadInProgress, what))
        default:
            stumble(Self.explained(error, what))
        }
    }

    mutating func answered(_ request: Int, _ result: Result<ErrorCode, ClientError>) {
        guard request == awaitedHeartbeat else { return }
        awaitedHeartbeat = nil
        guard case .success(let code) = result, code != .notCoordinator, code != .coordinatorNotAvailable else {
            return missCoordinator()
        }
        failures = 0
        switch code {
        case .none: lastSign = now
        case .rebalanceInProgress:
            lastSign = now
            wantRejoin("the group rebalances")
        case .unknownMemberId, .illegalGeneration, .fencedInstanceId: expelled(by: code)
        // Whatever else is wrong, joining again brings it to light.
        default: if !code.isRetriable { wantRejoin("a heartbeat was refused: \(code)") }
        }
    }

    mutating func commitRefused(_ refused: Identity, _ error: ErrorCode) {
        switch error {
        case .notCoordinator, .coordinatorNotAvailable: forgetCoordinator()
        // The member may have joined anew since.
        case _ where refused != identity || !phase.isActive: break
        // The join may have made a new generation, of which its answer is still to tell.
        case .unknownMemberId where phase == .joining, .illegalGeneration where phase == .joining: break
        case .unknownMemberId, .illegalGeneration, .fencedInstanceId: expelled(by: error)
        case .rebalanceInProgress where phase == .stable: wantRejoin("a commit met a rebalance")
        default: break
        }
    }

    // MARK: Losing

    /// The member is none any more. What it holds is lost at the next poll, which also joins again.
    ///
    /// - Parameter keepsID: whether the coordinator still knows the member, though in another generation.
    mutating func lose(keepsID: Bool) {
        if !keepsID { memberID = "" }
        generation = -1
        isLost = !owned.isEmpty
        leadership = nil
        awaitedRequest = nil
        awaitedHeartbeat = nil
        awaitedCount = nil
        needsRejoin = false
        rejoinReason = "the membership was lost"
        retryAt = .min
        switch phase {
        case .handingOver: break
        // What is being given up is given up; the assignment is void.
        case .givingUp(let gone, for: _): phase = .handingOver(gone)
        default: if phase.isActive { phase = .outside }
        }
    }

    /// The coordinator does not know the member, or only in another generation, or has given its place to another process.
    private mutating func expelled(by error: ErrorCode) {
        lose(keepsID: error == .illegalGeneration)
        if error == .fencedInstanceId { phase = .fenced }
    }
}
