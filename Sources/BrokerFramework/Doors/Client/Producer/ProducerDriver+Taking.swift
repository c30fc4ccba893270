import BrokerModel
import BrokerPluginAPI
import BrokerWorld
import Synchronization

extension ProducerDriver {
    /// So many records are taken at a time, so that answers need not wait long.
    private static let maximumTakenCount = 256

    /// Takes in records of one topic that need not wait for anything: neither for what is to be known of the topic, nor for
    /// memory.
    ///
    /// - Returns: how many of the first records were taken.
    func take(_ records: ArraySlice<ProducerRecord>, onDelivery: Waiter) -> Int {
        guard let name = records.first?.topic else { return 0 }
        let now = now
        let (known, asked) = state.withLock { ($0.topics[name], $0.partitioners[name]) }
        guard let known, !isOld(known.time, at: now) else { return 0 }
        let configured = asked.flatMap { isOld($0.time, at: now) ? nil : $0.instance }
        let partitioner: (any Partitioner)? = if case .one(let one) = partitioning { one } else { configured }
        let limit = configuration.maximumRecordByteCount - RecordBatchHeader.byteCount
        // Or the partitioner would be asked again for those that have to wait.
        var room = state.withLock { $0.core.room }
        var tickets: [Ticket] = []
        tickets.reserveCapacity(min(records.count, Self.maximumTakenCount))
        for record in records.prefix(Self.maximumTakenCount) {
            let byteCount = record.estimatedByteCount
            room -= byteCount
            guard record.topic == name, byteCount <= limit, room >= 0,
                let index = record.partition ?? partitioner.map({ choosePartition(record, in: known.metadata, $0) }),
                let partition = known.metadata[index]
            else { break }
            tickets.append(
                Ticket(
                    record: record, partition: TopicPartition(topic: name, partition: index), leader: partition.leader,
                    byteCount: byteCount))
        }
        let timestamp = cluster.configuration.world.wallTime()
        let (count, isNews) = state.withLock { state in
            var (count, isNews) = (0, false)
            guard state.refusal == nil else { return (0, false) }
            for ticket in tickets {
                guard state.core.reserve(ticket.byteCount) else { break }
                let isNewsToo = state.core.append(
                    ticket.record, to: ticket.partition, leader: ticket.leader,
                    timestamp: ticket.record.timestamp ?? timestamp, waiter: onDelivery, reserved: ticket.byteCount,
                    now: now)
                isNews = isNews || isNewsToo
                count += 1
            }
            return (count, isNews)
        }
        if isNews { wake() }
        return count
    }
}
