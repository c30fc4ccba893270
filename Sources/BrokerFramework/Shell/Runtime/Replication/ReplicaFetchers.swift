import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerPrimitives
import BrokerWorld
import Logging
import Synchronization

/// What copies the partitions that other brokers lead: a ``ReplicaFetcher`` for each of those brokers.
package final class ReplicaFetchers: Sendable {
    /// How much is asked for at once.
    struct Limits: Sendable {
        var maxWaitMilliseconds: Int32
        /// The same while there is nothing new, which costs less; well within the time after which a follower counts as lagging.
        var quietWaitMilliseconds: Int32
        var minBytes: Int32
        var maxResponseBytes: Int32
        var maxPartitionBytes: Int32
    }

    /// What all of them use.
    struct Surroundings: Sendable {
        let nodeID: NodeID
        let metadata: MetadataCache
        /// The listener that brokers use among themselves; nil where none is chosen.
        let listener: String?
        let limits: Limits
        let backoffMilliseconds: Int64
        let configuration: OutboundConfiguration
        let threads: BrokerThreads
        let throttle: ReplicationThrottle
        let logger: Logger
        let complaints: RateLimit

        var timers: Timers { threads.timers }
        var brokerEpoch: Int64 { metadata.brokerEpoch.load(ordering: .acquiring) }

        /// Where another broker is found; nil while it is not there.
        func endpoint(of broker: NodeID) -> Endpoint? {
            metadata.image.brokers[broker]?.endpoint(on: listener)
        }
    }

    private struct State {
        var fetchers: [NodeID: ReplicaFetcher] = [:]
        var sources: [ReplicaFetcher.Key: NodeID] = [:]
        var isStopped = false

        mutating func forget(_ key: ReplicaFetcher.Key) {
            guard let source = sources.removeValue(forKey: key), fetchers[source]?.remove(key) == false else { return }
            fetchers.removeValue(forKey: source)?.stop()
        }
    }

    private let surroundings: Surroundings
    private let state = UnfairMutex(State())

    init(_ basis: BrokerBasis, _ live: LiveBrokerConfig, metadata: MetadataCache) {
        let (config, threads, world) = (basis.config, basis.threads, basis.world)
        let wait = config.long("replica.fetch.wait.max.ms")
        let timeout = config.long("replica.socket.timeout.ms")
        var outbound = threads.outbound(config, requestTimeout: timeout)
        // A batch comes whole, however large: to refuse it would end the copying of all partitions of its leader.
        outbound.maximumResponseByteCount = .max
        surroundings = Surroundings(
            nodeID: config.nodeID, metadata: metadata,
            listener: config.interBrokerListener,
            limits: Limits(
                maxWaitMilliseconds: Int32(clamping: wait),
                quietWaitMilliseconds: Int32(
                    clamping: max(
                        wait, min(wait.multipliedCapped(by: 8), config.long("replica.lag.time.max.ms") / 4, timeout / 2)
                    )),
                minBytes: Int32(clamping: config.int("replica.fetch.min.bytes")),
                maxResponseBytes: Int32(clamping: config.int("replica.fetch.response.max.bytes")),
                maxPartitionBytes: Int32(clamping: config.int("replica.fetch.max.bytes"))),
            backoffMilliseconds: config.long("replica.fetch.backoff.ms"),
            configuration: outbound, threads: threads,
            throttle: ReplicationThrottle("follower.replication.throttled.rate", live, world: world),
            logger: basis.logger, complaints: RateLimit(5, perMilliseconds: 10_000, world))
    }

    /// From now on copies a partition from `leader`.
    func follow(_ partition: Partition, from leader: NodeID) {
        let key = partition.key
        let fetcher = state.withLock { state -> ReplicaFetcher? in
            guard !state.isStopped else { return nil }
            if state.sources[key] != leader { state.forget(key) }
            state.sources[key] = leader
            let fetcher = state.fetchers[leader] ?? ReplicaFetcher(from: leader, surroundings)
            state.fetchers[leader] = fetcher
            return fetcher
        }
        fetcher?.add(partition)
    }

    /// Whether a partition's leader has answered lately. A broker that is cut off does not hear that it is out of sync.
    func isInTouch(about key: ReplicaFetcher.Key) -> Bool {
        state.withLock { state in state.sources[key].flatMap { state.fetchers[$0] } }?.isInTouch ?? false
    }

    func forget(_ key: ReplicaFetcher.Key) { state.withLock { $0.forget(key) } }

    package func stop() {
        let fetchers = state.withLock { state in
            state.isStopped = true
            return Array(exchange(&state.fetchers, with: [:]).values)
        }
        for fetcher in fetchers { fetcher.stop() }
    }
}
