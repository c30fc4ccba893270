import BrokerMetadata
package import BrokerModel
internal import BrokerPrimitives
internal import BrokerWire
internal import Synchronization

/// Gives out producer ids, from blocks that the controller reserves for this broker.
package final class ProducerIDs: Sendable {
    private struct State {
        /// What is left of the last block.
        var free: Range<ProducerID> = 0..<0
        /// By owner. The first of them has asked for a block.
        var waiting: [String: [@Sendable (ProducerID?) -> Void]] = [:]
        var waitingCount = 0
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

    /// So many wait for a block at most, and a few more of each owner: their clients may have left long ago.
    private static let mostWaiting = 5_000

    /// Calls `then` with an id that nobody else ever gets, or nil if there is none now; perhaps later, on any thread.
    package func next(for owner: String, then: @escaping @Sendable (ProducerID?) -> Void) {
        let (id, place) = state.withLock { state -> (ProducerID?, Int?) in
            if let id = state.free.popFirst() { return (id, nil) }
            guard state.waitingCount < Self.mostWaiting || state.waiting[owner, default: []].count < 64 else {
                return (nil, nil)
            }
            state.waiting[owner, default: []].append(then)
            state.waitingCount += 1
            return (nil, state.waitingCount)
        }
        guard let place else { return then(id) }
        guard place == 1 else { return }
        let epoch = metadata.image.brokers[broker]?.epoch ?? -1
        controller.submit(AllocateProducerIdsRequest(brokerID: broker, brokerEpoch: epoch)) { [self] result in
            arrived(result.granted)
        }
    }

    private func arrived(_ block: AllocateProducerIdsResponse?) {
        let waiting = state.withLock { state in
            if let block {
                state.free = block.producerIDStart..<block.producerIDStart.later(by: Int64(max(0, block.producerIDLen)))
            }
            state.waitingCount = 0
            return exchange(&state.waiting, with: [:])
        }
        // Who wants fewest goes first.
        for (owner, all) in waiting.sorted(by: { ($0.value.count, $0.key) < ($1.value.count, $1.key) }) {
            for then in all { if block == nil { then(nil) } else { next(for: owner, then: then) } }
        }
    }
}
