/// A consumer's records as a sequence. Back-pressure is the loop itself: nothing is polled while its body runs.
public struct ConsumerRecords: AsyncSequence, Sendable {
    public typealias Element = ConsumerRecord
    public typealias Failure = ClientError

    let consumer: Consumer

    public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(consumer: consumer) }

    public struct AsyncIterator: AsyncIteratorProtocol {
        let consumer: Consumer
        var handout = Handout([])

        public mutating func next(isolation: isolated (any Actor)?) async throws(ClientError) -> ConsumerRecord? {
            while true {
                if Task.isCancelled { return nil }
                if let record = handout.take() { return record }
                handout = try await consumer.nextHandout()
            }
        }
    }
}
