import BrokerController
import BrokerMetadata
import BrokerPluginAPI
import BrokerWire
import Synchronization

/// HMACs of the tokens' ids, made with a key that the nodes share.
final class HashedTokenSecrets: DelegationTokenSecrets {
    /// The ids of tokens by their secrets, of which the request to renew a token has only this.
    private struct Index {
        var ids: [[UInt8]: String] = [:]
        var indexed: Set<String> = []
        var offset: Offset?
    }

    private let key: [UInt8]
    private let mechanism: any ScramMechanism
    private let index = Mutex(Index())

    /// Nil where there can be no tokens.
    ///
    /// - Parameter mechanism: SCRAM-SHA-512, whose HMAC it is.
    init?(_ config: BrokerConfig, mechanism: (any SASLMechanism)?) {
        guard let key = config.text("delegation.token.secret.key"), !key.isEmpty,
            let mechanism = mechanism as? any ScramMechanism
        else { return nil }
        self.key = Array(key.utf8)
        self.mechanism = mechanism
    }

    func secret(of id: String) -> [UInt8] { mechanism.authenticationCode(of: Array(id.utf8), key: key) }

    func token(with secret: [UInt8], in image: MetadataImage) -> DelegationTokenRecord? {
        index.withLock { index in
            if index.ids[secret] == nil, index.offset != image.offset {
                if index.indexed.count > 2 * image.delegationTokens.count { index = Index() }
                for id in image.delegationTokens.all.map(\.tokenID) where index.indexed.insert(id).inserted {
                    index.ids[self.secret(of: id)] = id
                }
                index.offset = image.offset
            }
            return index.ids[secret].flatMap { image.delegationTokens[$0] }
        }
    }
}
