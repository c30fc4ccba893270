import BrokerModel
import BrokerPrimitives

/// What became of a question about each of some partitions.
typealias PartitionAnswers<Value> = [TopicPartition: Result<Value, ClientError>]

extension Cluster {
    /// Asks the leaders of partitions, wherever they are by then, until each has its answer. Creates no topic.
    nonisolated(nonsending) func askLeaders<Value: Sendable>(
        of partitions: some Sequence<TopicPartition>,
        _ ask: (BrokerConnection, [TopicPartition]) async throws(ClientError) -> PartitionAnswers<Value>
    ) async throws(ClientError) -> [TopicPartition: Value] {
        var found: [TopicPartition: Value] = [:]
        try await retrying { () async throws(ClientError) in
            var failure: ClientError?
            let answers = await askLeadersOnce(of: partitions.filter { found[$0] == nil }, mayCreate: false, ask)
            for (partition, answer) in answers.sorted(by: { $0.key < $1.key }) {
                switch answer {
                case .success(let value): found[partition] = value
                case .failure(let error): if failure?.isRetriable != false { failure = error }
                }
            }
            if let failure { throw failure }
        }
        return found
    }

    /// One try, in which no partition fails because of another. Who leads those that fail is found out anew for the next.
    nonisolated(nonsending) func askLeadersOnce<Value: Sendable>(
        of partitions: [TopicPartition], mayCreate: Bool,
        _ ask: (BrokerConnection, [TopicPartition]) async throws(ClientError) -> PartitionAnswers<Value>
    ) async -> PartitionAnswers<Value> {
        var answers = PartitionAnswers<Value>()
        var led: [NodeID: [TopicPartition]] = [:]
        for (partition, leader) in await leaders(of: partitions, mayCreate: mayCreate) {
            do { led[try leader.get(), default: []].append(partition) } catch { answers[partition] = .failure(error) }
        }
        for (leader, asked) in led.sorted(by: { $0.key < $1.key }) {
            do throws(ClientError) {
                let told = try await ask(connection(to: leader), asked.sorted())
                for partition in asked {
                    answers[partition] = told[partition] ?? .failure(.leftOut("\(partition)"))
                }
            } catch {
                for partition in asked { answers[partition] = .failure(error) }
            }
        }
        await outdate(answers.filter { (try? $0.value.get()) == nil }.keys.map(\.topic))
        return answers
    }

    private func leaders(of partitions: [TopicPartition], mayCreate: Bool) async -> PartitionAnswers<NodeID> {
        let unknown = Set(partitions.map(\.topic)).filter { cached($0) == nil }
        var failure: ClientError?
        do { if !unknown.isEmpty { try await fetchMetadata(unknown.sorted(), mayCreate: mayCreate) } } catch {
            failure = error
        }
        return partitions.reduce(into: [:]) { leaders, partition in
            leaders[partition] = Result { () throws(ClientError) in
                if let failure, unknown.contains(partition.topic) { throw failure }
                let known = try fetched(partition.topic)[partition.partition]
                if let leader = known?.leader { return leader }
                throw .server(known == nil ? .unknownTopicOrPartition : .leaderNotAvailable, "partition \(partition)")
            }
        }
    }
}
