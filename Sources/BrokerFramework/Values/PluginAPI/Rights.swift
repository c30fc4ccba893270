/// What the authorizer said to a request's actions.
///
/// What it was not asked is denied: between the question and the answer a topic or group may have appeared of which
/// nothing is known.
package enum Rights: Sendable {
    /// Of an authorizer that denies nothing, and so need not be asked.
    case everything
    /// Whether each is allowed.
    case known([AuthorizableAction: Bool])
    /// Of an authorizer that is quick to ask: each is found out when it is wanted, however much a request names.
    case asked(@Sendable (AuthorizableAction) -> Bool)

    package init(_ actions: [AuthorizableAction], _ results: [AuthorizationResult]) {
        let answers = actions.enumerated().lazy.map { ($1, $0 < results.count && results[$0] == .allowed) }
        self = .known(Dictionary(answers) { $0 && $1 })
    }

    /// Whether rights are needed, and none of them is there.
    ///
    /// - Parameter actions: not asked for when everything is allowed.
    package func denyAll(of actions: () -> [AuthorizableAction]) -> Bool {
        if case .everything = self { return false }
        let actions = actions()
        return !actions.isEmpty && !actions.contains { allows($0) }
    }

    /// Whether an action is allowed. Where the authorizer was asked beforehand, only what was among the request's actions can be.
    ///
    /// - Parameter action: not made when everything is allowed.
    package func allows(_ action: @autoclosure () -> AuthorizableAction) -> Bool {
        switch self {
        case .everything: true
        case .known(let answers): answers[action()] == true
        case .asked(let isAllowed): isAllowed(action())
        }
    }
}
