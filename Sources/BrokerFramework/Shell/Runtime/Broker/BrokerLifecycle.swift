import BrokerCommitLog
import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerPrimitives
import BrokerWire
import BrokerWorld
import Logging
import NIOCore
import NIOPosix
import Synchronization

/// This broker's life in the cluster, as the active controller sees it: it registers, shows from time to time that it is
/// there, and leaves in order.
final class BrokerLifecycle: Sendable {
    private let controller: ControllerDriver
    private let partitions: ReplicaManager
    private let metadata: MetadataCache
    private let reserve: DiskReserve?
    private let registration: Mutex<BrokerRegistrationRequest>
    private let nodeID: NodeID
    private let intervalMilliseconds: Int64
    private let timeoutMilliseconds: Int64
    private let sessionMilliseconds: Int64
    private let timers: Timers
    private let logger: Logger
    private let controlPlane: any EventLoop
    private let threads: any WorkThreads
    private let looks = TurnsByName()
    private let repetitions = Mutex<[Timers.Timer?]>([])
    private let isBeating = Atomic(false)
    /// Of the metadata in which no election was found to wait for this broker.
    private let settledOffset = Atomic<Offset>(-1)
    private let hasLeft = Atomic(false)
    /// Whether others are to lead what this broker leads, because of its logs.
    private let hasGiven = Atomic(false)
    /// Until when the last heartbeat that was welcome vouches for it, in the timers' nanoseconds.
    private let vouchedUntil = Atomic(Int64.max)
    /// Since when it is needed though its disk is full, and until when it stays for that; in the timers' nanoseconds.
    private let need = Mutex<ClosedRange<Int64>?>(nil)
    /// Whether other brokers had room when they last answered during that need.
    private let hasRoom = Mutex<[NodeID: Bool]>([:])

    init(_ basis: BrokerBasis, _ data: BrokerData, _ controller: ControllerDriver) {
        let (config, directory) = (basis.config, basis.directory)
        nodeID = config.nodeID
        // Memory counts as the same disk, come back from an earlier time: no partition trusts it, and none waits for another.
        let (disk, formerEpoch) =
            data.storages.choice.isPersistent
            ? (directory.id, directory.opened.vouchedEpoch) : (KafkaUUID(high: 1, low: UInt64(nodeID.magnitude)), 0)
        registration = Mutex(
            BrokerRegistrationRequest(
                brokerID: nodeID, clusterID: directory.owner.clusterID,
                incarnationID: basis.world.randomID(),
                features: BrokerFeatures.registered.map {
                    .init(name: $0.name, minSupportedVersion: $0.minimum, maxSupportedVersion: $0.maximum)
                }, rack: config.text("broker.rack"), logDirs: [disk],
                previousBrokerEpoch: formerEpoch))
        timeoutMilliseconds = config.long("initial.broker.registration.timeout.ms")
        sessionMilliseconds = config.long("broker.session.timeout.ms")
        // Where only the session was made shorter, it would be fenced between any two heartbeats.
        intervalMilliseconds = min(config.long("broker.heartbeat.interval.ms"), max(1, sessionMilliseconds / 3))
        self.controller = controller
        partitions = data.partitions
        metadata = data.metadata
        reserve = directory.reserve
        timers = basis.threads.timers
        controlPlane = basis.threads.controlPlane.next()
        threads = basis.threads.controlSide
        logger = basis.logger
    }

    /// Makes the broker known to the cluster. Returns when clients may be told of it.
    ///
    /// - Parameters:
    ///   - endpoints: where clients find it.
    ///   - recovered: the logs that may have lost records, whose partitions get a new leader epoch.
    func begin(endpoints: [Endpoint], recovered: [RecoveredLog]) async throws {
        registration.withLock { registration in
            registration.listeners = endpoints.map {
                .init(
                    name: $0.name, host: $0.host, port: UInt16(clamping: $0.port), securityProtocol: $0.securityProtocol
                )
            }
            registration.logs = recovered
            metadata.own.withLock { [registration] in $0 = (nodeID, registration.incarnationID, false) }
        }
        do throws(KafkaError) {
            try await register()
            while !isServing {
                if isSuperseded { throw KafkaError(.duplicateBrokerRegistration, "another has taken its node.id.") }
                if controller.standing == .failed { throw KafkaError(.kafkaStorageError, "its metadata log failed.") }
                // Somebody may have unregistered it.
                if try await controller.submit(heartbeat()).errorCode == .staleBrokerEpoch { try await register() }
                if !isServing { await timers.pause(milliseconds: 10) }
            }
        } catch { throw BrokerStartError("The broker could not register: \(error.message)") }
        let look = timers.every(milliseconds: intervalMilliseconds) { [weak self] in self?.beginLook() }
        let beat = try? await controlPlane.submit { [self] in
            timers.every(milliseconds: intervalMilliseconds) { [weak self] in self?.beginBeat() }
        }.get()
        repetitions.withLock { $0 = [look, beat] }
        vouch()
        tellOfLogs()
    }

    /// Says that this broker goes, so that nobody has to miss it. Once said, it need not be said again.
    func leave() async {
        for timer in repetitions.withLock({ $0 }) { timer?.cancel() }
        guard brokerEpoch != -1, !hasLeft.exchange(true, ordering: .relaxed) else { return }
        let deadline = timers.deadline(afterMilliseconds: Self.longestHandover)
        // Kafka's controller lets a broker go only when nobody needs it any more.
        while let answer = try? await controller.submit(heartbeat(leaves: true), within: Self.longestFarewell),
            answer.errorCode == .none, !answer.shouldShutDown, timers.now() < deadline
        { await timers.pause(milliseconds: 10) }
    }

    /// How long to look for a controller that can be told, in milliseconds.
    private static let longestFarewell: Int64 = 1000
    /// How long others may take to lead what this broker leads, in milliseconds.
    private static let longestHandover: Int64 = 10_000

    /// Whether this node knows itself that the cluster counts on the broker.
    private var isServing: Bool {
        guard let own = metadata.image.brokers[nodeID] else { return false }
        return own.epoch == brokerEpoch && !own.isFenced
    }

    /// Whether its session is long over. The metadata may not come to tell: its disk can be what hangs.
    var hasLapsed: Bool { timers.now() > vouchedUntil.load(ordering: .relaxed) }

    private func vouch() {
        vouchedUntil.store(timers.deadline(afterMilliseconds: sessionMilliseconds.later(by: 5000)), ordering: .relaxed)
    }

    /// Of this process's registration; −1 before it.
    var brokerEpoch: Int64 { metadata.brokerEpoch.load(ordering: .acquiring) }

    /// Whether the cluster takes another process for this broker by now.
    var isSuperseded: Bool { metadata.isSuperseded.load(ordering: .relaxed) }

    private func register() async throws(KafkaError) {
        let registration = registration.withLock { $0 }
        var answer = try await controller.submit(registration, within: timeoutMilliseconds)
        // The session that this broker had before must end first. It begins anew with each controller that takes over,
        // as one does when the active controller's disk fails.
        let deadline = timers.deadline(
            afterMilliseconds: min(timeoutMilliseconds, sessionMilliseconds.multipliedCapped(by: 3)))
        if answer.errorCode == .duplicateBrokerRegistration {
            logger.warning("another process has this node.id in the cluster; waiting for its session to end")
        }
        while [.duplicateBrokerRegistration, .kafkaStorageError].contains(answer.errorCode), timers.now() < deadline {
            await timers.pause(milliseconds: 250)
            answer = try await controller.submit(registration, within: timeoutMilliseconds)
        }
        switch answer.errorCode {
        case .none: metadata.brokerEpoch.store(answer.brokerEpoch, ordering: .releasing)
        case .duplicateBrokerRegistration:
            throw KafkaError(
                answer.errorCode,
                "another broker with node.id=\(nodeID) is running in this cluster. Give this one its own.")
        case .inconsistentClusterId:
            throw KafkaError(
                answer.errorCode,
                "the controllers belong to another cluster than this directory, whose id is \(registration.clusterID).")
        case .unsupportedVersion:
            throw KafkaError(answer.errorCode, Self.unsupportedFeatures(in: metadata.image))
        case let error: throw KafkaError(error, "the controller answered \(error).")
        }
    }

    private static func unsupportedFeatures(in image: MetadataImage) -> String {
        let missing = image.features.filter { name, level in
            level > 0
                && !BrokerFeatures.supported.contains { $0.name == name && $0.minimum <= level && level <= $0.maximum }
        }.map { "\($0)=\($1)" }.sorted()
        guard !missing.isEmpty else { return "the cluster uses features that this broker does not have." }
        let options = missing.map { $0.prefix { $0 != "=" } }.map { name in
            " --feature \(name)=\(BrokerFeatures.supported.first { $0.name == name }?.maximum ?? 0)"
        }.joined()
        return
            "the cluster uses features that this broker does not have: \(missing.joined(separator: ", ")). Kafka's tool turns "
            + "them off: kafka-features.sh --bootstrap-server … downgrade\(options)"
    }

    /// - Parameter gives: whether others are to lead what this broker leads.
    private func heartbeat(leaves: Bool = false, gives: Bool = false) -> BrokerHeartbeatRequest {
        // Within the transaction that registers it the offset is ahead of the image.
        let image = metadata.image
        let offset = image.brokers[nodeID]?.epoch == brokerEpoch ? image.offset : min(image.offset, brokerEpoch - 1)
        return BrokerHeartbeatRequest(
            brokerID: nodeID, brokerEpoch: brokerEpoch,
            currentMetadataOffset: offset, wantFence: gives, wantShutDown: leaves)
    }

    /// Apart from the heartbeat and the network threads: it waits for who writes to logs, and there may be hundreds of thousands.
    private func beginLook() { looks.run("", mostWaiting: 0, on: threads.run, lookAtLogs) }

    private func lookAtLogs() {
        if isSuperseded { return }
        tellOfLogs()
        let gives = isAwayWhileFull() ?? partitions.holdsUpOthers
        if hasGiven.exchange(gives, ordering: .relaxed) != gives { beginBeat() }
        if gives {
            logger.error("a log has failed, has no room, or its disk does not answer; others go on without this broker")
        }
    }

    /// To go and come back writes of every partition, and on a full disk it would never end. So who has gone stays away; or, where the
    /// others are away, too, comes back, each time for longer: only a leader can be told to make room. Nil if it is free to do either.
    private func isAwayWhileFull() -> Bool? {
        let (now, need) = (timers.now(), need.withLock { $0 })
        guard need != nil || hasGiven.load(ordering: .relaxed), let reserve, reserve.isFull else {
            self.need.withLock { $0 = nil }
            return nil
        }
        guard hasGiven.load(ordering: .relaxed) else {
            return need?.contains(now) == true || reserve.hasUsed(1 / 3) && !isReplaceable() ? false : nil
        }
        let image = metadata.image
        let waiting = image.topics.all.flatMap {
            $0.partitions.filter { $0.leader == -1 && $0.countedOn.contains(nodeID) }
        }
        guard image.liveBrokers.isEmpty || waiting.contains(where: { $0.replicas.count > 1 }) else {
            return waiting.isEmpty || reserve.hasUsed(1 / 3) ? true : nil
        }
        let since = need?.lowerBound ?? now
        hasRoom.withLock { $0 = [:] }
        self.need.withLock { $0 = since...now + max(30_000_000_000, now - since) }
        return false
    }

    /// Whether it would not have to come back: brokers that have room could lead all that it shares. Asks them for the next time.
    private func isReplaceable() -> Bool {
        let (image, known) = (metadata.image, hasRoom.withLock { $0 })
        for id in image.liveBrokers.map(\.id) where id != nodeID {
            partitions.channels.ask(DescribeLogDirsRequest(topics: []), of: id, about: [""]) { [self] answer in
                hasRoom.withLock { $0[id] = answer?.results.first?.usableBytes ?? 0 > 4 << 20 }
            }
        }
        return image.topics.all.lazy.flatMap(\.partitions).allSatisfy {
            $0.leader != nodeID || $0.replicas.count == 1 || $0.isr.contains { known[$0] == true }
        } && known.values.contains(true)
    }

    private func beginBeat() {
        if isSuperseded { return }
        let stood = partitions.standstill.countOverdue(at: timers.now()) * intervalMilliseconds
        let hangs = stood > sessionMilliseconds && partitions.hasSuccessors
        if hangs { logger.error("a thread has stood for a whole session; others go on without this broker") }
        let gives = hangs || hasGiven.load(ordering: .relaxed)
        // A controller knows that its own node is there.
        guard gives || controller.standing != .active || !isServing else { return vouch() }
        guard !isBeating.exchange(true, ordering: .acquiring) else { return }
        controller.submit(heartbeat(gives: gives)) { [self] result in
            if let answer = try? result.get(), answer.errorCode == .none, !answer.isFenced { vouch() }
            // So it is answered, too, when another process has its id: only the metadata tells which.
            let isUnknown = metadata.image.brokers[nodeID] == nil
            if isUnknown, (try? result.get())?.errorCode == .staleBrokerEpoch { return registerAnew() }
            if case .failure(let error) = result {
                logger.warning(
                    "the active controller cannot be told that this broker is there",
                    metadata: ["error": "\(error.message)"])
            }
            isBeating.store(false, ordering: .releasing)
        }
    }

    /// Where the last leader has lost records, the controller waits to hear who has most.
    private func tellOfLogs() {
        let image = metadata.image
        // Also while it stays away for its disk: it runs, and so is waited for.
        guard isServing || hasGiven.load(ordering: .relaxed), settledOffset.load(ordering: .relaxed) != image.offset
        else { return }
        // Kafka's controller lets no replica on a new disk lead before it is told.
        let correction = AssignReplicasToDirsRequest(correcting: image, for: nodeID)
        if let correction { controller.submit(correction, within: intervalMilliseconds) { _ in } }
        let topics = image.topics.all.filter { $0.partitions.contains { $0.awaitsLogEnd(of: nodeID) } }
        // It has registered before metadata.version was raised: an empty disk would pass for this one.
        let lacksDirectory = image.hasDirectories && image.brokers[nodeID]?.logDirectories == []
        guard !topics.isEmpty || lacksDirectory else {
            return settledOffset.store(correction == nil ? image.offset : -1, ordering: .relaxed)
        }
        partitions.workers.run { [self] in
            var request = registration.withLock { $0 }
            request.logs = topics.flatMap(partitions.awaitedLogs)
            controller.submit(request, within: intervalMilliseconds) { _ in }
        }
    }

    /// Somebody has unregistered it.
    private func registerAnew() {
        // Its logs are not those of its start any more: it is asked where that matters.
        registration.withLock { $0.recovered = nil }
        Task {
            do throws(KafkaError) { try await register() } catch {
                logger.error("this broker could not register again", metadata: ["error": "\(error.message)"])
            }
            isBeating.store(false, ordering: .releasing)
        }
    }
}
