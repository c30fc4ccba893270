package import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWorld
package import Logging
internal import Synchronization

/// The topic policies of a broker, asked one after the other: the first refusal holds.
///
/// They must not hold up the controller: what it would decide is judged on other threads, and then decided with the
/// verdicts. Where the change has become another one meanwhile, as when two alter a topic at a time, that one is judged.
package final class TopicPolicyReview: Sendable {
    /// What has been judged for one request.
    package struct Verdicts: Sendable {
        /// The refusal of each change; nil if all let it pass.
        package fileprivate(set) var byChange: [TopicChange: KafkaError?] = [:]
        fileprivate var rounds = 0
    }

    /// What the controller did not find judged is judged again, so often.
    private static let maximumRounds = 5
    /// So many requests wait to be judged at most, be it in vain.
    private static let maximumWaiting = 1024
    /// How long a client waits for the policies.
    private static let patienceMilliseconds: Int64 = 10_000

    private let policies: [(policy: any TopicPolicy, use: PluginUse)]
    private let timers: Timers
    private let threads: SideThreads
    private let waitingCount = Atomic(0)
    private let complaints: RateLimit
    private let logger: Logger

    package init(
        _ policies: [(name: String, policy: any TopicPolicy)], containment: PluginContainment, timers: Timers,
        world: World,
        logger: Logger
    ) {
        self.policies = policies.map { ($0.policy, containment.use(.topicPolicy, $0.name, topic: nil)) }
        self.timers = timers
        threads = containment.threads
        self.logger = logger
        complaints = RateLimit(1, world)
    }

    package var isEmpty: Bool { policies.isEmpty }

    /// Judges changes aside, and calls `then` once, from any thread: with these verdicts and the earlier ones, or with the
    /// error for who asked.
    package func judge(
        _ changes: [TopicChange], defaults: [String: String], for asker: RequestContext, after known: Verdicts,
        then: @escaping @Sendable (Result<Verdicts, KafkaError>) -> Void
    ) {
        guard known.rounds < Self.maximumRounds else {
            return then(.failure(.again("The topic changed while the topic policies judged it; try again.")))
        }
        guard waitingCount.load(ordering: .relaxed) < Self.maximumWaiting else {
            return then(.failure(.again("The topic policies have too much to judge; try again.")))
        }
        let isOver = Once()
        let patience = timers.schedule(afterMilliseconds: Self.patienceMilliseconds) { [self] in
            guard isOver.claim() else { return }
            note("the topic policies do not answer in time; who asked is told to try again", nil, [:])
            then(.failure(.again("The topic policies did not answer in time; try again.")))
        }
        waitingCount.wrappingAdd(1, ordering: .relaxed)
        threads.run { [self] in
            waitingCount.wrappingSubtract(1, ordering: .relaxed)
            guard !isOver.isClaimed else { return }
            var verdicts = known
            verdicts.rounds += 1
            for change in changes where !verdicts.byChange.keys.contains(change) {
                var whole = change
                whole.defaults = defaults
                verdicts.byChange.updateValue(refusal(of: whole, for: asker), forKey: change)
            }
            guard isOver.claim() else { return }
            patience.cancel()
            then(.success(verdicts))
        }
    }

    /// Asks the policies: the one place where they are called. May block.
    private func refusal(of change: TopicChange, for asker: RequestContext) -> KafkaError? {
        for (policy, use) in policies {
            switch use.call(fault: \.fault, { () throws(PluginError) in try policy.check(change, for: asker) }) {
            case .answer, .badAnswer: continue
            case .failure(let error): return refusal(error, by: use.monitor.name, change.topic)
            case .off:
                let reason = "The change cannot be judged now: the policy failed before, and is left alone for a while."
                return refusal(.reject(reason), by: use.monitor.name, change.topic)
            }
        }
        return nil
    }

    private func refusal(_ error: PluginError, by policy: String, _ topic: String) -> KafkaError {
        let message = "\(error.message) (topic policy '\(policy)')"
        if error.remedy == .fallBack {
            note(
                "a topic policy cannot judge, and what it would judge is refused", topic,
                ["policy": "\(policy)", "reason": "\(error.message)"])
        }
        return error.remedy == .retry ? .again(message) : KafkaError(.policyViolation, message)
    }

    /// Notes that a topic was refused to somebody who is not told why.
    package func refusedSilently(_ topic: String, _ reason: String) {
        note("a topic that a client uses is not created", topic, ["reason": "\(reason)"])
    }

    private func note(_ what: String, _ topic: String?, _ facts: Logger.Metadata) {
        var metadata = facts
        if let topic { metadata["topic"] = "\(topic.prefix(249))" }
        complaints.log(.warning, "\(what)", metadata, to: logger)
    }
}

extension KafkaError {
    /// Clients count it among the errors after which one may try again.
    static func again(_ message: String) -> KafkaError { KafkaError(.requestTimedOut, message) }
}
