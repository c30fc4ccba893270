import BrokerCoordinators
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import BrokerWorld

/// Takes a member into a group, and leads it through the rebalance.
struct JoinGroupHandler: APIHandler {
    let groups: GroupCoordinator
    let metadata: MetadataCache
    let world: World

    func actions(for request: JoinGroupRequest) -> [AuthorizableAction] { [.group(.read, request.groupID)] }

    func isQuick(_ request: JoinGroupRequest) -> Bool { true }

    func handle(_ request: JoinGroupRequest, _ call: Call<JoinGroupRequest>) {
        let client = GroupClient(id: call.context.clientID ?? "", address: call.context.host)
        let call = call.lightened(for: .group(.read, request.groupID))
        @Sendable func refuse(_ code: ErrorCode) {
            call.respond(.failure(code, memberID: request.memberID, version: call.version))
        }
        guard call.rights.allows(.group(.read, request.groupID)) else { return refuse(.groupAuthorizationFailed) }
        guard request.protocols.count <= GroupSettings.maximumProtocolCount else {
            return refuse(.inconsistentGroupProtocol)
        }
        // One step hashes the names of all members, some many times, and what is not ASCII takes fifty times as long.
        guard !request.groupID.isSlowToHash, request.groupInstanceID?.isFitForInstance ?? true,
            request.protocols.allSatisfy(\.name.isASCII)
        else { return refuse(.invalidRequest) }
        guard request.memberID.isASCII else { return refuse(.unknownMemberId) }
        // It has to fit into a string of the protocol.
        let prefix = String((request.groupInstanceID ?? client.id).unicodeScalars.prefix(1024))
        let newMemberID = "\(prefix.isASCII ? prefix : "member")-\(world.randomID().hyphenated)"
        groups.pace(call, at: request.groupID)
        groups.submit(request.groupID, for: call) { shard, token, now in
            shard.join(
                GroupJoin(
                    request: request, version: call.version, client: client, call: token, newMemberID: newMemberID,
                    topics: SubscribableTopics(metadata.image), isLarge: call.byteCount > 16 << 10), at: now)
            call.releaseFrame()
        } answer: { reply in
            guard case .join(var response) = reply else { return }
            // At this librdkafka forgets its id, too; at the other it would keep its partitions, and go on from its old positions.
            if response.errorCode == .unknownMemberId, call.peer.isLibrdkafka, call.version >= 4 {
                (response.errorCode, response.memberID) = (.memberIdRequired, "")
            }
            call.respond(response)
        } refusal: {
            refuse($0.code)
        }
    }
}

extension String {
    /// Whether it may be a `group.instance.id`: quick to hash and compare, and equal to no other bytes. Java allows 249.
    var isFitForInstance: Bool { utf8.count <= 512 && isComposed }
}
