import BrokerController
import BrokerMetadata
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import BrokerWorld
import NIOCore

/// Tells which delegation tokens there are, and their secrets, to those they belong to and who may see them (KIP-48, KIP-373).
struct DescribeDelegationTokenHandler: GuardedHandler {
    private typealias Token = DescribeDelegationTokenResponse.DescribedDelegationToken

    let metadata: MetadataCache
    /// Nil where there can be no tokens.
    let secrets: (any DelegationTokenSecrets)?
    let world: World

    func isLong(_ request: DescribeDelegationTokenRequest) -> Bool { true }

    func serve(_ request: DescribeDelegationTokenRequest, _ call: Call<DescribeDelegationTokenRequest>)
        throws(KafkaError)
    {
        guard call.peer.hasProof else { throw .noProof }
        guard let secrets else { throw .noTokens }
        let (now, asker) = (world.wallTime(), call.context.principal)
        let owners = request.owners.map { Set($0.map { "\($0.principalType):\($0.principalName)" }) }
        let wanted = metadata.image.delegationTokens.all.filter { token in
            !token.isOver(at: now) && owners?.isDisjoint(with: [token.requester, token.owner] + token.renewers) != true
        }
        let foreign = wanted.filter { !$0.belongs(to: asker) }
        let rights = foreign.isEmpty ? call.rights : call.rights { foreign.flatMap(\.views) }
        let seen = wanted.filter { $0.belongs(to: asker) || $0.views.contains { rights.allows($0) } }
        call.respond(
            DescribeDelegationTokenResponse(
                tokens: seen.sorted { $0.tokenID < $1.tokenID }.map {
                    Token($0, secret: secrets.secret(of: $0.tokenID), version: call.version)
                }
            ))
    }
}

extension DescribeDelegationTokenResponse.DescribedDelegationToken {
    fileprivate init(_ token: DelegationTokenRecord, secret: [UInt8], version: Int16) {
        let owner = PrincipalName.parts(of: token.owner)
        let requester = version >= 3 ? PrincipalName.parts(of: token.requester) : (type: "", name: "")
        self.init(
            principalType: owner.type, principalName: owner.name, tokenRequesterPrincipalType: requester.type,
            tokenRequesterPrincipalName: requester.name, issueTimestamp: token.issueTimestamp,
            expiryTimestamp: token.expirationTimestamp, maxTimestamp: token.maxTimestamp, tokenID: token.tokenID,
            hmac: ByteBuffer(bytes: secret),
            renewers: token.renewers.map {
                let (type, name) = PrincipalName.parts(of: $0)
                return .init(principalType: type, principalName: name)
            })
    }
}
