import BrokerMetadata
package import BrokerModel
package import BrokerPrimitives
internal import BrokerWire
internal import Synchronization

/// Gives out producer ids, from blocks that the controller reserves for this broker.
package final class ProducerIDs: Sendable {
    private struct State {
        var next: ProducerID = 0
        var end: ProducerID = 0
        /// The first of them has asked for a block.
        var waiting: [@Sendable (Result<ProducerID, KafkaError>) -> Void] = []
    }

    private let controller: ControllerDriver
    private let metadata: MetadataCache
    private let broker: NodeID
    private let state = Mutex(State())

    package init(controller: ControllerDriver, metadata: MetadataCache, broker: NodeID) {
        self.controller = controller
        self.metadata = metadata
        self.broker = broker
    }

    /// So many wait for a block at most: their clients may have left long ago.
    private static let mostWaiting = 5_000

    /// Calls `then` with an id that nobody else ever gets; perhaps later, on any thread.
    package func next(then: @escaping @Sendable (Result<ProducerID, KafkaError>) -> Void) {
        let (result, asks) = state.withLock { state -> (Result<ProducerID, KafkaError>?, Bool) in
            if state.next < state.end {
                defer { state.next += 1 }
                return (.success(state.next), false)
            }
            guard state.waiting.count < Self.mostWaiting else {
                return (.failure(KafkaError(.coordinatorLoadInProgress)), false)
            }
            state.waiting.append(then)
            return (nil, state.waiting.count == 1)
        }
        if let result { return then(result) }
        if asks { ask() }
    }

    private func ask() {
        let epoch = metadata.image.brokers[broker]?.epoch ?? -1
        controller.submit(AllocateProducerIdsRequest(brokerID: broker, brokerEpoch: epoch)) { [self] result in
            // Another node's controller tells its errors in the answer.
            arrived(result.flatMap { $0.errorCode == .none ? .success($0) : .failure(KafkaError($0.errorCode)) })
        }
    }

    private func arrived(_ block: Result<AllocateProducerIdsResponse, KafkaError>) {
        let waiting = state.withLock { state in
            if case .success(let block) = block {
                (state.next, state.end) = (
                    block.producerIDStart, block.producerIDStart + ProducerID(block.producerIDLen)
                )
            }
            return exchange(&state.waiting, with: [])
        }
        for then in waiting {
            if case .failure(let error) = block { then(.failure(error)) } else { next(then: then) }
        }
    }
}
