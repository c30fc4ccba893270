package import BrokerModel
package import BrokerPluginAPI
package import BrokerWire

internal import HashTreeCollections

/// The delegation tokens that there are, and those that are over and not yet taken away (KIP-48).
package struct DelegationTokensImage: Sendable {
    private var tokens: TreeDictionary<String, DelegationTokenRecord> = [:]
    private(set) var byteCount = 0

    package subscript(id: String) -> DelegationTokenRecord? { tokens[id] }

    package var count: Int { tokens.count }

    /// In no order.
    package var all: some Collection<DelegationTokenRecord> { tokens.values }

    mutating func set(_ token: DelegationTokenRecord?, id: String) {
        func size(_ token: DelegationTokenRecord?) -> Int {
            token.map { ($0.renewers + [$0.owner, $0.requester]).reduce(256) { $0 + 32 + $1.utf8.count } } ?? 0
        }
        byteCount += size(token) - size(tokens[id])
        tokens[id] = token
    }

    /// The records that make it, always in the same order.
    var records: [DelegationTokenRecord] { tokens.values.sorted { $0.tokenID < $1.tokenID } }
}

extension DelegationTokenRecord {
    package func isOver(at time: Timestamp) -> Bool { min(maxTimestamp, expirationTimestamp) < time.milliseconds }

    package func canBeRenewed(by principal: String) -> Bool { owner == principal || renewers.contains(principal) }

    /// Whether it is a principal's own, which then may see it.
    package func belongs(to principal: String) -> Bool { requester == principal || canBeRenewed(by: principal) }

    /// Each of them is enough to see it for whom it does not belong to.
    package var views: [AuthorizableAction] {
        [
            AuthorizableAction(.describe, on: .delegationToken, named: tokenID),
            AuthorizableAction(.describeTokens, on: .user, named: owner),
        ]
    }
}
