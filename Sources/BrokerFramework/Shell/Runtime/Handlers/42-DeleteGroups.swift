import BrokerCoordinators
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import BrokerWorld

/// Deletes groups without members, with their offsets.
struct DeleteGroupsHandler: APIHandler {
    let groups: GroupCoordinator
    let threads: any WorkThreads
    private let turns = TurnsByName()

    /// So many groups of a request wait in lanes at a time.
    private static let countAtOnce = 1_000

    func actions(for request: DeleteGroupsRequest) -> [AuthorizableAction] {
        request.groupsNames.map { .group(.delete, $0) }
    }

    func handle(_ request: DeleteGroupsRequest, _ call: Call<DeleteGroupsRequest>) {
        guard request.groupsNames.count > 8 else { return begin(request, call, in: nil) }
        // A step that waits takes a hundred times the room of a name: an owner has one such request under way.
        turns.wait(for: call.owner) { turn in threads.run(for: call.owner) { begin(request, call, in: turn) } }
    }

    private func begin(_ request: DeleteGroupsRequest, _ call: Call<DeleteGroupsRequest>, in turn: TurnsByName.Turn?) {
        // Named twice is deleted once.
        let names = request.groupsNames.once { $0 }
        guard !names.isEmpty else { return call.respond(DeleteGroupsResponse()) }
        let gathering = Gathering(
            names.map { DeleteGroupsResponse.DeletableGroupResult(groupID: $0) }, left: names.count)
        delete(names, from: 0, gathering, call, in: turn)
    }

    private func delete(
        _ names: [String], from first: Int, _ gathering: Gathering<[DeleteGroupsResponse.DeletableGroupResult]>,
        _ call: Call<DeleteGroupsRequest>, in turn: TurnsByName.Turn?
    ) {
        let indices = first..<min(first + Self.countAtOnce, names.count)
        let begun = Gathering((), left: indices.count)
        @Sendable func set(_ index: Int, _ code: ErrorCode) {
            if let results = gathering.settle({ $0[index].errorCode = code }) {
                turn?.end()
                call.respond(DeleteGroupsResponse(results: results)) {
                    results.filter { $0.errorCode == .none }.map { "group \($0.groupID.excerpt)" }
                }
            } else if begun.settle({ _ in }) != nil {
                threads.run(for: call.owner) { delete(names, from: indices.upperBound, gathering, call, in: turn) }
            }
        }
        for (index, name) in zip(indices, names[indices]) {
            guard call.rights.allows(.group(.delete, name)) else {
                set(index, .groupAuthorizationFailed)
                continue
            }
            groups.submit(name, for: call) { shard, token, now in
                shard.delete(group: name, token, at: now)
            } answer: { reply in
                if case .deleteGroup(let code) = reply { set(index, code) }
            } refusal: {
                set(index, $0.code)
            }
        }
    }
}
