import BrokerCoordinators
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import BrokerWorld

/// Takes a member into a group, and leads it through the rebalance.
struct JoinGroupHandler: APIHandler {
    let groups: GroupCoordinator
    let metadata: MetadataCache
    /// Where the leaders of large groups are told of all their members.
    let threads: any WorkThreads
    let world: World

    /// More is not put together on an event loop.
    private static let quickAnswerByteCount = 1 << 20

    func actions(for request: JoinGroupRequest) -> [AuthorizableAction] { [.group(.read, request.groupID)] }

    func isQuick(_ request: JoinGroupRequest) -> Bool { true }

    func handle(_ request: JoinGroupRequest, _ call: Call<JoinGroupRequest>) {
        func refuse(_ code: ErrorCode) {
            call.respond(.failure(code, memberID: request.memberID, version: call.version))
        }
        guard call.rights.allows(.group(.read, request.groupID)) else { return refuse(.groupAuthorizationFailed) }
        guard request.protocols.count <= GroupSettings.maximumProtocolCount else {
            return refuse(.inconsistentGroupProtocol)
        }
        let client = GroupClient(id: call.context.clientID ?? "", address: call.context.host)
        var generator = world.generator
        // It has to fit into a string of the protocol.
        let prefix = String((request.groupInstanceID ?? client.id).unicodeScalars.prefix(1024))
        let newMemberID = "\(prefix)-\(KafkaUUID.random(using: &generator).hyphenated)"
        do throws(KafkaError) {
            try groups.submit(request.groupID) { reply in
                guard case .join(let response) = reply else { return }
                let byteCount = response.members.reduce(0) { $0 + $1.metadata.readableBytes }
                if byteCount > Self.quickAnswerByteCount {
                    threads.runLong { call.respond(response) }
                } else {
                    call.respond(response)
                }
            } _: { shard, token, now in
                shard.join(
                    GroupJoin(
                        request: request, version: call.version, client: client, call: token,
                        newMemberID: newMemberID, topics: SubscribableTopics(metadata.image)), at: now)
            }
            call.releaseFrame()
        } catch { refuse(error.code) }
    }
}
