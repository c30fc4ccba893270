internal import ArgumentParser
internal import BrokerClient
internal import BrokerModel
internal import BrokerPrimitives
internal import Synchronization

extension ConsumeCommand {
    /// Reads as a member of a group, and leaves it in order when the command is stopped: the others need not wait for
    /// the session to end.
    func run(in group: String, _ format: RecordFormat?) async throws {
        try await connection.withAdmin(topics: [topic], isStream: true) { admin in
            let partitions = try await admin.partitions([], of: topic)
            let bounds = PartitionBounds(partitions: partitions, isolation: isolation, admin: admin)
            let ends = exit ? try await bounds.offsets(.latest) : nil
            var membership = GroupConfiguration(groupID: group)
            // Somebody who looks at a terminal does not wait longer for one that was killed.
            membership.sessionTimeoutMilliseconds = 10_000
            // What was written is committed, not what was fetched.
            membership.autoCommitIntervalMilliseconds = nil
            if !assignor.isEmpty { membership.assignors = assignor.map(\.value) }
            var configuration = consumerConfiguration
            configuration.group = membership
            configuration.offsetReset = from == [.start(.end)] ? .latest : .earliest
            let consumer = Consumer(cluster: admin.cluster, configuration: configuration, codecs: AdminPlugins.codecs)
            let isAssigned = Atomic(false)
            let reader = GroupReader(
                consumer: consumer, group: group, limit: count ?? .max, ends: ends,
                format: format, patience: Patience(connection, mustEnd: exit || count != nil),
                isAssigned: { isAssigned.load(ordering: .acquiring) })
            try await consumer.subscribe([topic]) { change in
                let hasShare = if case .assigned = change { true } else { false }
                isAssigned.store(hasShare, ordering: .releasing)
            }
            Interruption.listen()
            do { try await reader.read() } catch {
                await consumer.close()
                throw error
            }
            await consumer.close()
            try Interruption.check()
        }
    }
}

/// An assignor by its name.
struct AssignorName: ExpressibleByArgument, Sendable {
    private static let all: [any PartitionAssignor] =
        [RangeAssignor(), RoundRobinAssignor(), StickyAssignor(), CooperativeStickyAssignor()]
    static var allValueStrings: [String] { all.map(\.name) }
    static var defaultCompletionKind: CompletionKind { .list(allValueStrings) }
    let value: any PartitionAssignor

    init?(argument: String) {
        guard let named = Self.all.first(where: { $0.name == argument }) else { return nil }
        value = named
    }
}

/// Writes what a member of a group gets, and commits it.
private struct GroupReader {
    let consumer: Consumer
    let group: String
    let limit: Int
    /// Where to stop; nil to go on.
    let ends: [TopicPartition: Offset]?
    let format: RecordFormat?
    let patience: Patience
    let isAssigned: @Sendable () -> Bool
    private static let rebalanceErrors: [ErrorCode?] = [.unknownMemberId, .illegalGeneration, .rebalanceInProgress]

    func read() async throws {
        var writer = RecordWriter(format: format)
        var progress = Progress()
        var patience = patience
        var joining = JoiningNotice(group: group)
        var written = 0
        while written < limit, !Interruption.isRequested {
            if await isDone() { return try await commitPositions() }
            let records = try await consumer.poll(timeoutMilliseconds: Interruption.lookMilliseconds)
            var offsets: [TopicPartition: CommittedOffset] = [:]
            var count = 0
            let end = ContinuousClock.now + .seconds(1)
            for record in records.prefix(limit - written) {
                writer.write(record)
                offsets[record.topicPartition] = CommittedOffset(record.offset + 1, leaderEpoch: record.leaderEpoch)
                count += 1
                guard count.isMultiple(of: 32) else { continue }
                // Behind a slow reader the group would give this member up before it commits, again and again.
                writer.flush()
                if ContinuousClock.now > end { break }
            }
            written += count
            writer.flush()
            // What nobody took is for the next member.
            guard writer.isRead else { return try writer.check() }
            progress.report("\(written) records read")
            await giveBack(records.dropFirst(count))
            if !offsets.isEmpty { try await commit(offsets) }
            if isAssigned() {
                joining.isOver = true
                try await commitPositions()
            } else {
                joining.check()
            }
            try await patience.check(consumer)
        }
    }

    /// Leaves records that were not written to whoever reads next.
    private func giveBack(_ records: ArraySlice<ConsumerRecord>) async {
        // A partition that is not ours any more is read on by its owner.
        for (partition, offset) in records.firstOffsets { try? await consumer.seek(partition, to: .offset(offset)) }
    }

    /// Commits where the member is, so that the group is known to be at the end of partitions that gave it no records.
    private func commitPositions() async throws(ClientError) {
        do throws(ClientError) { try await consumer.commit() } catch {
            // Nothing that was written depends on it, and the next owner finds the same place.
            guard Self.rebalanceErrors.contains(error.server) || error.code == .topicDeleted else { throw error }
        }
    }

    private func commit(_ offsets: [TopicPartition: CommittedOffset]) async throws(ClientError) {
        do throws(ClientError) { try await consumer.commit(offsets) } catch {
            if error.code == .topicDeleted { return Output.note("\(error).") }
            guard Self.rebalanceErrors.contains(error.server) else { throw error }
            Output.note("\(error); others may write the last records again.")
        }
    }

    /// Whether this member has read its part.
    private func isDone() async -> Bool {
        guard let ends, isAssigned() else { return false }
        for partition in await consumer.assignment {
            guard let position = await consumer.position(partition), position >= ends[partition] ?? 0 else {
                return false
            }
        }
        return true
    }
}
