import BrokerModel
import BrokerPluginAPI

/// A broker's authorizer; where it fails, everything is denied.
struct ContainedAuthorizer: Authorizer {
    let authorizer: any Authorizer
    let use: PluginUse

    var allowsEverything: Bool { !use.monitor.isQuarantined && authorizer.allowsEverything }

    /// Whether it answers from memory, so that it may be asked action by action. It is asked whatever it did before: to be denied
    /// everything because the machine stood still for a second would be worse than any answer.
    private let isQuick: Bool

    init(authorizer: any Authorizer, use: PluginUse) {
        self.authorizer = authorizer
        self.use = use
        isQuick = authorizer is any AclAuthorizer && !use.monitor.isQuarantined
    }

    /// More at once would let any client make the authorizer look slow, and so have everybody denied.
    private static let actionsPerCall = 100

    func authorize(_ actions: [AuthorizableAction], for context: RequestContext) -> [AuthorizationResult] {
        guard actions.count <= Self.actionsPerCall else {
            return actions.chunks(ofCount: Self.actionsPerCall).flatMap { authorize(Array($0), for: context) }
        }
        // What is sent to a topic must not be found in its intake by who may not read the topic.
        guard !actions.contains(where: \.isAboutIntake) else {
            return authorize(actions.map { $0.isAboutIntake ? .cluster(.clusterAction) : $0 }, for: context)
        }
        // What Swift takes for the same name must not be judged as another one.
        guard context.principal.isComposed, actions.allSatisfy(\.name.isComposed) else {
            return actions.map { action in
                guard context.principal.isComposed, action.name.isComposed else { return .denied }
                return authorize([action], for: context).first ?? .denied
            }
        }
        let results = ask { () throws(PluginError) in
            try authorizer.authorize(actions, for: context)
        } flaw: { results in
            results.count == actions.count ? nil : "gave \(results.count) answers to \(actions.count) questions"
        }
        return results ?? actions.map { _ in .denied }
    }

    func authorize(
        _ operation: AclOperation, onSome resource: ResourceType, for context: RequestContext
    ) -> AuthorizationResult {
        guard context.principal.isComposed else { return .denied }
        return ask { () throws(PluginError) in
            try authorizer.authorize(operation, onSome: resource, for: context)
        } ?? .denied
    }

    /// Nil where it fails.
    private func ask<Answer>(_ body: () throws(PluginError) -> Answer, flaw: (Answer) -> String? = { _ in nil })
        -> Answer?
    {
        if isQuick { return try? use.watchLightly(fault: { "\($0)" }, body) }
        return use.call(flaw: flaw, body).value
    }

    /// What a client may do.
    ///
    /// - Parameter actions: everything that a request wants; not asked for where that need not be known beforehand.
    func rights(of client: RequestContext, to actions: () -> [AuthorizableAction]) -> Rights {
        if allowsEverything { return .everything }
        if isQuick { return .asked { authorize([$0], for: client) == [.allowed] } }
        let actions = actions().once { $0 }
        return Rights(actions, actions.isEmpty ? [] : authorize(actions, for: client))
    }
}

extension AuthorizableAction {
    fileprivate var isAboutIntake: Bool { resource == .topic && TopicName.isIntake(name) }
}
