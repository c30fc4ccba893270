internal import BrokerClient
internal import BrokerPluginAPI
internal import BrokerPrimitives

/// Errors about groups in words that name the group, and the one that was probably meant.
extension AdminClient {
    /// - Parameter topic: the one the request was about, if it was about one.
    func failure(
        _ error: ClientError, ofGroup group: String, topic: String? = nil, _ connection: ConnectionOptions
    ) async -> CommandFailure {
        var failure = CommandFailure(error, servers: connection.servers)
        switch error.server {
        case .groupIdNotFound?:
            failure.message = "There is no group '\(group)'."
            failure.suggest(await nearestGroup(to: group))
        case .nonEmptyGroup?: failure.message = "Group '\(group)' has members."
        case .groupSubscribedToTopic?:
            failure.message =
                "Members of group '\(group)' subscribe to \(topic.map { "topic '\($0)'" } ?? "the topic")."
        default: break
        }
        return failure
    }

    func describeGroup(_ id: String, _ connection: ConnectionOptions) async throws -> GroupDescription {
        switch await describeGroups([id])[0] {
        case .success(let group): return group
        case .failure(let error): throw await failure(error, ofGroup: id, connection)
        }
    }

    /// The group whose name is like this one; nil if there is none.
    func nearestGroup(to group: String) async -> String? {
        guard let known = try? await listGroups().map(\.id) else { return nil }
        return EditDistance.nearest(to: group, among: known.filter { $0 != group })
    }
}
