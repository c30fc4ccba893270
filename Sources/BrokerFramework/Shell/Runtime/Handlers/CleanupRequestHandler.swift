import BrokerCommitLog
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import BrokerWorld

/// Tells what the cleanup policies of a topic do with a partition, or lets them work: PlanCleanup, ExplainCleanup, RunCleanup.
///
/// An owner is served one request at a time: each may read a whole log, and take the memory of a pass.
struct CleanupRequestHandler<Request: CleanupRequest>: APIHandler {
    let partitions: ReplicaManager
    let cleaner: Cleaner
    /// Those of a storage that a topic has chosen take their place.
    let threads: any WorkThreads
    let turns: TurnsByName

    func actions(for request: Request) -> [AuthorizableAction] {
        [request.operation, .describe, .read].map { .topic($0, request.topicName) }
    }

    func handle(_ request: Request, _ call: Call<Request>) {
        // What plug-ins say of one record, or under configs of one's own choice, tells what is in records. The rest
        // tells offsets and times.
        let reads = request is ExplainCleanupRequest || !request.tried.isEmpty
        @Sendable func refuse(_ error: PartitionError) { call.respond(Request.Response(KafkaError(error))) }
        do throws(PartitionError) {
            try call.rights.checkTopic(request.operation, request.topicName)
            try call.rights.checkTopic(reads ? .read : .describe, request.topicName)
            try partitions.place(of: request.topicName, request.partitionIndex).run(for: .asTheyAre) { result in
                do throws(PartitionError) { try wait(with: request, result.get(), call) } catch { refuse(error) }
            }
        } catch { refuse(error) }
    }

    private func wait(with request: Request, _ partition: Partition, _ call: Call<Request>) throws(PartitionError) {
        let isInLine = turns.run(call.owner, mostWaiting: 4, on: (partition.logs.ownThreads?.scans ?? threads).run) {
            if call.isAbandoned { call.respondNothing() } else { serve(request, partition, call) }
        }
        guard isInLine else { throw PartitionError(.requestTimedOut, "Other such requests wait; ask again later.") }
    }

    private func serve(_ request: Request, _ partition: Partition, _ call: Call<Request>) {
        var answer = self.answer(request, partition, call.owner)
        if !call.rights.allows(.topic(.read, request.topicName)) { Request.hideReasons(in: &answer) }
        call.respond(answer) { request is RunCleanupRequest ? ["partition \(partition.topic)"] : [] }
        // Whoever was held up does not come again soon.
        if partition.log.mustBeCleaned { _ = try? cleaner.clean(partition) }
    }

    private func answer(_ request: Request, _ partition: Partition, _ owner: String) -> Request.Response {
        do {
            let settings = try partitions.settings(of: request.topicName, trying: request.tried)
            return try request.answer(for: partition, settings, cleaner, owner)
                ?? Request.Response(
                    KafkaError(.requestTimedOut, "The partition is being cleaned; ask again when that is done."))
        } catch let error as PartitionError { return Request.Response(KafkaError(error)) } catch {
            return Request.Response(KafkaError((error as? LogError)?.code ?? .kafkaStorageError, "\(error)"))
        }
    }
}

/// A request about the cleaning of one partition.
protocol CleanupRequest: WireRequest where Response: TopLevelErrorResponse {
    var topicName: String { get }
    var partitionIndex: PartitionIndex { get }
    /// Topic configs to go by in place of those that are set.
    var tried: [String: String] { get }
    /// What one must be allowed to do with the topic.
    var operation: AclOperation { get }

    /// Takes out what plug-ins say of single records.
    static func hideReasons(in response: inout Response)

    /// Nil while somebody else cleans the partition. May block, for long.
    func answer(for partition: Partition, _ settings: TopicSettings, _ cleaner: Cleaner, _ owner: String) throws
        -> Response?
}

extension CleanupRequest {
    /// Plug-ins are made with what is tried, as with what is set.
    var operation: AclOperation { tried.isEmpty ? .describeConfigs : .alterConfigs }

    static func hideReasons(in response: inout Response) {}
}

extension PlanCleanupRequest: CleanupRequest {
    var tried: [String: String] { Dictionary(configs.map { ($0.name, $0.value) }) { $1 } }

    static func hideReasons(in response: inout PlanCleanupResponse) {
        for policy in response.policies.indices {
            for sample in response.policies[policy].samples.indices {
                response.policies[policy].samples[sample].reason = nil
            }
        }
    }

    func answer(
        for partition: Partition, _ settings: TopicSettings, _ cleaner: Cleaner, _ owner: String
    ) throws -> PlanCleanupResponse? {
        try cleaner.inspect(partition, by: settings.plugins.cleanupPolicies) {
            try cleaner.plan(partition, by: $0, while: $1)
        }.map { PlanCleanupResponse(policies: $0) }
    }
}

extension ExplainCleanupRequest: CleanupRequest {
    var tried: [String: String] { Dictionary(configs.map { ($0.name, $0.value) }) { $1 } }

    func answer(
        for partition: Partition, _ settings: TopicSettings, _ cleaner: Cleaner, _ owner: String
    ) throws -> ExplainCleanupResponse? {
        let log = partition.log
        let (start, end) = (log.logStartOffset, partition.highWatermark)
        guard (start..<max(start, end)).contains(offset) else {
            throw PartitionError(
                .offsetOutOfRange,
                start < end ? "The partition has offsets from \(start) to \(end - 1)." : "The partition is empty.")
        }
        let placement = try partition.record(at: offset, for: owner).flatMap { record in
            settings.plugins.partitioner?.explain(record, in: partition.topic, of: settings.plugins.partitionCount())
        }
        return try cleaner.inspect(partition, by: settings.plugins.cleanupPolicies) {
            try cleaner.explain(offset, of: partition, by: $0, while: $1)
        }.map {
            ExplainCleanupResponse(inActiveSegment: offset >= log.activeBaseOffset, placement: placement, policies: $0)
        }
    }
}

extension RunCleanupRequest: CleanupRequest {
    var tried: [String: String] { [:] }
    var operation: AclOperation { .alter }

    func answer(
        for partition: Partition, _ settings: TopicSettings, _ cleaner: Cleaner, _ owner: String
    ) throws -> RunCleanupResponse? {
        let before = partition.log.byteCount
        var sealed: Offset = -1
        // What a policy has sealed with the first pass goes with the second.
        for _ in 0..<2 where partition.log.activeBaseOffset > sealed {
            sealed = partition.log.activeBaseOffset
            // Nothing goes before it is known which producers wrote it, and that is noted with a flush.
            _ = try partition.log.flush(upTo: sealed, now: partition.world.wallTime())
            if settings.plugins.rewritesRecords {
                _ = try? partition.logs.checkpoint(partition.log, below: sealed, atOnce: true)
            }
            guard try cleaner.clean(partition) != nil else { return nil }
        }
        guard partition.mayBeCleaned else {
            throw PartitionError(.notLeaderOrFollower, "The broker may not know the newest configs; ask again.")
        }
        return RunCleanupResponse(bytesBefore: before, bytesAfter: partition.log.byteCount)
    }
}
