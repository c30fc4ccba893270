package import BrokerConsensus
package import BrokerController
internal import BrokerMetadata
package import BrokerModel
internal import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire
internal import BrokerWorld
package import Logging
internal import NIOCore
internal import Synchronization

/// The controller on a thread of its own: decides one change after the other while this node leads the metadata quorum,
/// and answers when it is committed and everyone on this node has heard of it (the configs of very many topics may follow).
///
/// Safe on any thread.
package final class ControllerDriver: Sendable {
    private let controller: NIOLoopBound<QuorumController>
    private let status: ControllerStatus
    /// No change is taken that came earlier: its sender may have logged in by a password that was revoked. In monotonic nanoseconds.
    let trustsLoginsSince = Atomic<Int64>(.min)
    /// Changes that were given up on, and still wait somewhere, by their owners.
    private let overdueCounts = Mutex<[String: Int]>([:])
    private let turns = TurnsByName()
    private let channel: ControllerChannel?
    let timers: Timers
    private let settings: Controller.Settings
    private let world: World

    /// Must be called on the controller's event loop, whose thread may block and is the controller's alone.
    init(_ controller: QuorumController) {
        channel = controller.channel
        timers = controller.timers
        settings = controller.settings
        world = controller.world
        status = controller.status
        self.controller = controller.bound
    }

    /// Loads what is committed, and sends the first requests; a sole voter leads when this returns. On its event loop.
    package func start() throws { try controller.value.start() }

    /// How the controller stands. From any thread, without waiting for the controller's.
    package var standing: ControllerStatus.Standing { status.standing }

    func trusts(_ call: Call<some WireRequest>) -> Bool {
        call.receivedAt >= trustsLoginsSince.load(ordering: .relaxed)
    }

    /// Whether the log of this node has failed, and others can decide without it.
    var isLeftBehind: Bool { standing == .failed && status.hasSurvivors.load(ordering: .sequentiallyConsistent) }
    /// Who leads the quorum, as far as this node knows; −1 if nobody.
    package var leader: NodeID { status.leader.load(ordering: .relaxed) }
    var isInformed: Bool { status.isInformed.load(ordering: .relaxed) }
    var isCutOff: Bool { status.isCutOff.load(ordering: .relaxed) }

    /// The finalized level of kraft.version, which is not in the metadata but in the quorum's control records.
    var kraftVersion: Int16 { status.kraftVersion.load(ordering: .relaxed) }

    package var uncleanElectionCount: Int { status.uncleanElectionCount.load(ordering: .relaxed) }

    /// Has a change decided soon, here or wherever the active controller is, and calls `then` once, from any thread: with the
    /// reply when its records are committed, or with the error that kept them from it. What clients want of topics is judged by
    /// the topic policies first.
    ///
    /// - Parameter milliseconds: for how long to look for an active controller.
    package func submit<Command: ControllerCommand>(
        _ command: Command, for context: ControllerRequestContext = .broker, within milliseconds: Int64 = 30_000,
        then: @escaping @Sendable (Result<Command.Response, KafkaError>) -> Void
    ) {
        var context = context
        context.isLocal = context.client == nil
        guard let channel else { return decide(command, for: context, then: then) }
        submit(command, for: context, by: timers.deadline(afterMilliseconds: milliseconds), channel, then)
    }

    /// The same, but `then` is called after so long at the latest: who is asked may be cut off. The change may still be made then.
    func submit<Command: ControllerCommand>(
        _ command: Command, for context: ControllerRequestContext = .broker, givingUpAfter milliseconds: Int64,
        then: @escaping @Sendable (Result<Command.Response, KafkaError>) -> Void
    ) {
        let (first, owner) = (Once(), context.client?.owner ?? "")
        let patience = timers.schedule(afterMilliseconds: milliseconds) {
            guard first.claim() else { return }
            self.overdueCounts.withLock { $0.add(1, to: owner) }
            then(.failure(Self.noController))
        }
        submit(command, for: context, within: milliseconds) { result in
            patience.cancel()
            if first.claim() { then(result) } else { self.overdueCounts.withLock { $0.add(-1, to: owner) } }
        }
    }

    /// Whether who gives up and asks again had better not ask: nothing else bounds what such leave behind.
    func isBacklogged(by client: RequestContext) -> Bool {
        overdueCounts.withLock { $0[client.owner, default: 0] } >= 16
    }

    /// The same for callers that can wait.
    package func submit<Command: ControllerCommand>(
        _ command: Command, within milliseconds: Int64 = 30_000
    ) async throws(KafkaError) -> Command.Response {
        // However little time there is: a decision takes as long as the disk needs.
        try await told { submit(command, givingUpAfter: max(milliseconds, 1000), then: $0) }.get()
    }

    private static let noController = KafkaError(
        .requestTimedOut, "No controller leads the metadata quorum, or it is busy or does not answer; try again.")

    /// The answer to a request that changes nothing, whoever decides it: its sender has no right to any of it. Nil if it may change
    /// something. On any thread, which it may take a while.
    func refusal<Request: ControllerRequest>(
        of request: Request, for context: ControllerRequestContext, _ image: MetadataImage
    ) -> Request.Response? {
        let controller = Controller(image: image, settings: settings)
        let decision = controller.decide(request, for: context, using: world.generator)
        return decision.records.isEmpty ? decision.reply : nil
    }

    /// Decides a change here, if this node's controller is the active one.
    ///
    /// - Parameter line: the connection over which another node has forwarded it. Others' wait there.
    package func decide<Command: ControllerCommand>(
        _ command: Command, for context: ControllerRequestContext, over line: UInt64 = 0,
        then: @escaping @Sendable (Result<Command.Response, KafkaError>) -> Void
    ) {
        @Sendable func work(then: @escaping @Sendable (Result<Command.Response, KafkaError>) -> Void) {
            // Its broker asks again. To wait here would hold up others' on that one's connection.
            if let client = context.client, !controller.value.admits(client.owner) {
                return then(.failure(KafkaError(.notController)))
            }
            controller.value.process(command, context, TopicPolicyReview.Verdicts(), then)
        }
        guard let client = context.client else { return controller.execute { _ in work(then: then) } }
        guard context.isLarge else {
            let name = "\(Command.apiKey.rawValue) \(line) \(client.owner)"
            return turns.hand({ work(then: then) }, of: name, now: timers.now, to: inTurn)
        }
        // An owner has one place, and rests after it. What is forwarded and would wait for that is sent back.
        let name = "large \(client.owner)"
        let isTaken = turns.wait(for: name, mostWaiting: line == 0 ? .max : 0) { [self] own in
            inTurn { [timers, begun = timers.now()] in
                work { result in
                    then(result)
                    _ = timers.schedule(afterMilliseconds: min((timers.now() - begun) / 4_000_000, 500), own.end)
                }
            }
        }
        if !isTaken { then(.failure(KafkaError(.notController))) }
    }

    @Sendable private func inTurn(_ work: @escaping TurnsByName.Work) { controller.execute { $0.inTurn(work) } }

    private func submit<Command: ControllerCommand>(
        _ command: Command, for context: ControllerRequestContext, by deadline: Int64, _ channel: ControllerChannel,
        isRepeat: Bool = false, _ then: @escaping @Sendable (Result<Command.Response, KafkaError>) -> Void
    ) {
        decide(command, for: context) { [self] result in
            guard case .failure(let error) = result, error.code == .notController, standing != .stopped else {
                return then(result)
            }
            controller.execute { [self] controller in
                guard !controller.isAlone || standing == .active else { return then(result) }
                // A deletion is repeated only when this node would know that its topic is another by now.
                let maySend = Command.apiKey != .deleteTopics || (isRepeat ? isInformed : self.leader >= 0)
                let leader = maySend ? controller.leader : nil
                channel.send(command, for: context, to: leader) { [self] answer in
                    if let answer { return then(.success(answer)) }
                    guard standing != .stopped else { return then(.failure(Self.noController)) }
                    // It has not been decided, or nobody has heard of it. A large one is costly to send, so it waits longer.
                    _ = timers.schedule(afterMilliseconds: 50 + Int64(context.byteCount >> 12)) { [self] in
                        guard timers.now() < deadline else { return then(.failure(Self.noController)) }
                        submit(command, for: context, by: deadline, channel, isRepeat: true, then)
                    }
                }
            }
        }
    }

    /// The process of a broker has ended.
    package func isGone(_ life: BrokerWatch.Life) {
        controller.execute {
            $0.tell { try $0.step(.nodeIsGone(life.broker)) }
            $0.fence([life])
        }
    }

    /// Calls `then` soon, on the controller's thread, with how the metadata quorum stands.
    package func describeQuorum(then: @escaping @Sendable (QuorumStatus) -> Void) {
        controller.execute { then($0.quorum.status) }
    }

    /// Asks the active controller something, where that is another node.
    ///
    /// - Parameter then: gets the answer on any thread; nil if there is none.
    func ask<Request: WireRequest>(
        _ request: Request, for payer: (any Payer)?, then: @escaping @Sendable (Request.Response?) -> Void
    ) {
        guard let channel else { return then(nil) }
        controller.execute { channel.ask(request, of: $0.leader, for: payer, then: then) }
    }

    /// Takes what another replica of the metadata log asks. `reply` is called at most once, on the controller's thread.
    package func received(_ request: RaftRequest, reply: @escaping @Sendable (QuorumReply) -> Void) {
        controller.execute { $0.tell { try $0.received(request, reply: reply) } }
    }

    /// Takes the answer to a request to another replica, or why there is none.
    package func answered(_ correlation: CorrelationID, _ answer: Result<QuorumReply, QuorumPeerFailure>) {
        controller.execute { $0.tell { try $0.answered(correlation, answer) } }
    }

    /// Returns once everyone on this node has heard of all that was committed, or throws when its task is cancelled. Says from time to
    /// time whom it waits for.
    package func join(_ logger: Logger) async throws(KafkaError) {
        let reminder = timers.every(milliseconds: 10_000) { [self] in
            describeQuorum { status in
                // Those to bootstrap from have no ids yet.
                let voters = status.voters.voters.map {
                    ($0.key.id < 0 ? "" : "\($0.key.id) at ") + ($0.endpoints.first?.address ?? "?")
                }
                logger.warning(
                    "the start waits for a leader of the controllers, which more than half of them elect, and to copy its metadata; if that takes too long: are they up, and there, and is this node.id nobody else's?",
                    metadata: ["controllers": "\(voters.joined(separator: ", "))"])
            }
        }
        defer { reminder.cancel() }
        let error = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                controller.execute { $0.join { continuation.resume(returning: $0) } }
                // The handler may have come before that.
                if Task.isCancelled { controller.execute { $0.endJoining() } }
            }
        } onCancel: {
            controller.execute { $0.endJoining() }
        }
        if let error { throw error }
    }

    /// Takes no more decisions, hands the lead over, and leaves the metadata log in order.
    package func stop() async {
        await told { tell in controller.execute { $0.stop { tell(()) } } }
    }
}

extension NIOLoopBound<QuorumController> {
    func execute(_ work: @escaping @Sendable (QuorumController) -> Void) { eventLoop.execute { work(value) } }
}

extension Result where Success: TopLevelErrorResponse {
    /// Nil if there is no answer, or it tells of an error, as that of another node's controller does.
    var granted: Success? { if case .success(let answer) = self, answer.errorCode == .none { answer } else { nil } }
}

extension RequestContext {
    var owner: String { PrincipalName.owner(principal, at: host) }
}
