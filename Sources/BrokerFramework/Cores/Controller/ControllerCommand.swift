package import BrokerMetadata
package import BrokerModel
package import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire

/// A change of the cluster's metadata as a value, which can go to wherever it is decided.
package protocol ControllerCommand: WireRequest {
    /// Decides it. May be called again with the same command, when the judge has answered or the metadata is another.
    ///
    /// - Throws: why nothing of it is done.
    func decide(_ input: inout DecisionInput) throws(KafkaError) -> Decision<Response>

    /// The broker that shows by this that it is there; nil if none does.
    func sender(in image: MetadataImage) -> NodeID?

    /// The answer where nothing of it is done.
    func response(to error: KafkaError, version: Int16) -> Response
}

extension ControllerCommand {
    package func sender(in image: MetadataImage) -> NodeID? { nil }

    package func response(to outcome: Result<Response, KafkaError>, version: Int16) -> Response {
        do { return try outcome.get() } catch { return response(to: error, version: version) }
    }
}

extension ControllerCommand where Response: TopLevelErrorResponse {
    package func response(to error: KafkaError, version: Int16) -> Response { Response(error) }
}

/// A client's request that only the active controller can decide.
package protocol ControllerRequest: ControllerCommand {
    /// From this version on clients know the error for what is over their quota of changes; nil where none counts.
    static var strictQuotaVersion: Int16? { get }

    /// Whether only those are served who have proved who they are, and not by a delegation token. Not as a rule.
    static var needsProof: Bool { get }
    /// Why it asks for too much to be taken to the controller, whose thread is the quorum's, too; nil if it does not.
    var excess: KafkaError? { get }

    /// For how long the client wants it tried, in milliseconds; 0 where it does not say.
    var timeoutMs: Int32 { get }

    /// Whether it is only tried.
    var validateOnly: Bool { get }

    /// Everything it wants to do; whether it may is in the rights that it is decided with.
    func actions(in image: MetadataImage) -> [AuthorizableAction]

    /// How much of the metadata is judged anew or told for it, however small it is itself.
    func touchedByteCount(in image: MetadataImage) -> Int

    /// What it changes, for who audits: names, and never values, which may be secrets.
    func subjects(in image: MetadataImage) -> [String]
}

extension ControllerRequest {
    package static var strictQuotaVersion: Int16? { nil }

    package static var needsProof: Bool { false }
    package var excess: KafkaError? { nil }

    package var timeoutMs: Int32 { 0 }

    package var validateOnly: Bool { false }

    package func touchedByteCount(in image: MetadataImage) -> Int { 0 }

    package func subjects(in image: MetadataImage) -> [String] {
        actions(in: image).map { "\($0.resource) \($0.name.excerpt)" }
    }
}

/// A request that is refused as a whole unless the asker may alter the cluster.
package protocol ClusterAlteration: ControllerRequest {
    /// Decides it for who may.
    func alter(_ input: inout DecisionInput) throws(KafkaError) -> Decision<Response>
}

extension ClusterAlteration {
    package func actions(in image: MetadataImage) -> [AuthorizableAction] { [.cluster(.alter)] }

    package func decide(_ input: inout DecisionInput) throws(KafkaError) -> Decision<Response> {
        guard input.context.rights.allows(.cluster(.alter)) else { throw .noRight }
        return try alter(&input)
    }
}

/// What a command is decided by.
package struct DecisionInput {
    var controller: Controller
    var context: ControllerRequestContext
    /// What is asked about each topic that could change; nil where nobody is.
    var judge: TopicJudge?
    var generator: any RandomNumberGenerator
}

extension Controller {
    package func decide<Command: ControllerCommand>(
        _ command: Command, for context: ControllerRequestContext, judge: TopicJudge? = nil,
        using generator: some RandomNumberGenerator
    ) -> Decision<Command.Response> {
        var input = DecisionInput(controller: self, context: context, judge: judge, generator: generator)
        do { return try command.decide(&input) } catch {
            return Decision(reply: command.response(to: error, version: context.version))
        }
    }
}

/// Who asks the controller for a change, and what they may do.
package struct ControllerRequestContext: Sendable {
    /// The version of the request.
    package var version: Int16
    /// Nil for the broker itself, whose changes no topic policy judges.
    package var client: RequestContext?
    package var rights: Rights
    /// Whether the broker of the controller's own node asks, which knows everything that is committed.
    package var isLocal = false
    /// The size of a client's request, and of what is judged anew or told for it.
    package var byteCount = 0
    /// Whether deciding it may take seconds.
    package var isLarge: Bool { byteCount > 8 << 10 && client != nil }
    /// Whether somebody answers where a new voter is to be found.
    package var isVoterThere = false
    /// Whether nobody waits for the decision any more.
    package var isAbandoned: @Sendable () -> Bool = { false }
    /// Counts so many changes of a topic against a quota; answers the error if that is used up.
    package var charge: @Sendable (String, Int) -> KafkaError?

    package init(
        version: Int16, client: RequestContext?, rights: Rights,
        charge: @escaping @Sendable (String, Int) -> KafkaError?
    ) {
        self.version = version
        self.client = client
        self.rights = rights
        self.charge = charge
    }

    /// What a broker itself wants.
    package static let broker = Self(version: .max, client: nil, rights: .everything) { _, _ in nil }
}

extension Array where Element: Hashable {
    /// What a request names more than once.
    package var repeated: Set<Element> { Set(Dictionary(grouping: self) { $0 }.filter { $0.value.count > 1 }.keys) }
}
