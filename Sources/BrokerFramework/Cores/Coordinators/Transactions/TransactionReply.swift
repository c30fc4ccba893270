package import BrokerModel
package import BrokerPrimitives
package import BrokerWire

/// What a parked call is answered with.
package enum TransactionReply: Sendable {
    case producer(InitProducerIdResponse)
    /// Whether partitions are part of a transaction now.
    case added(ErrorCode)
    /// Those that were asked about and are not; the others are.
    case lacking(Set<TopicPartition>)
    case ended(EndTxnResponse)

    /// The answer to the same call if nothing of it was done.
    func failed(_ code: ErrorCode) -> TransactionReply {
        switch self {
        case .producer: .producer(.failure(code))
        case .added, .lacking: .added(code)
        case .ended: .ended(.init(errorCode: code))
        }
    }
}

extension InitProducerIdResponse {
    package static func failure(_ code: ErrorCode) -> InitProducerIdResponse {
        InitProducerIdResponse(errorCode: code, producerID: -1, producerEpoch: -1)
    }
}
