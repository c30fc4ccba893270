package import BrokerModel
internal import BrokerPrimitives

/// A partition that this broker leads, as requests find it: it knows where it may be touched.
package enum PartitionPlace: Sendable {
    /// On any thread, unless a plug-in looks at its records.
    case here(Partition)
    /// Only on threads that may wait: for the storage that its topic has chosen, or for its log to open.
    case elsewhere(TopicPartition, lane: SideLane, find: @Sendable () throws(PartitionError) -> Partition)

    package var topic: TopicPartition {
        switch self {
        case .here(let partition): partition.topic
        case .elsewhere(let topic, _, _): topic
        }
    }

    private var lane: SideLane {
        switch self {
        case .here(let partition): partition.lane
        case .elsewhere(_, let lane, _): lane
        }
    }

    /// Does the work on this thread; nil if that is for another one, by `run(for:_:)`.
    func attempt<Work: PartitionWork>(_ work: Work, room: inout Int) -> Result<Work.Answer, PartitionError>? {
        if case .here(let partition) = self, partition.mayBeTouchedAnywhere(for: work.use) {
            do { return .success(try work.carryOut(on: partition, room: &room)) } catch {
                if !error.lacksRoom { return .failure(error) }
            }
        }
        return lane.isStuck(work.use) ? .failure(.stuck) : nil
    }

    /// Calls `body` soon, where the partition may be touched.
    func run(
        for use: RecordUse, of owner: String? = nil,
        _ body: @escaping @Sendable (Result<Partition, PartitionError>) -> Void
    ) {
        switch self {
        case .here(let partition): partition.lane.run(use, for: owner) { body(.success(partition)) }
        // What is nobody's, such as markers, takes its topic's turns.
        case .elsewhere(let name, let lane, let find):
            lane.run(use, for: owner ?? name.topic) { body(Result(catching: find)) }
        }
    }

    /// What was to be done did not get done in time.
    func gaveUp(on use: RecordUse) { lane.gaveUp(on: use) }
}

extension PartitionError {
    /// The work is too much for this thread, and is to be done in the partition's lane.
    static let lackOfRoom = PartitionError(.requestTimedOut, lacksRoom: true)

    /// The topic's storage, or a plug-in that looks at its records, does not come back.
    static let stuck = PartitionError(
        .kafkaStorageError, "The topic's storage, or a plug-in that looks at its records, does not answer; try again.",
        isStuck: true)
}
