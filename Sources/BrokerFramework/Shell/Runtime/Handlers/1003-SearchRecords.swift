import BrokerCommitLog
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import BrokerWorld
import NIOCore

/// Looks through the records of a partition for people: decompressed, without those of aborted transactions, and cut to what one
/// wants to look at.
struct SearchRecordsHandler: APIHandler {
    let partitions: ReplicaManager
    /// One step of one search at a time in each storage: however many people look, they take one core, and the memory of one.
    let lane: SharedLane

    /// So much is looked through, and for so long, before the asker may say whether to go on.
    private static let maximumByteCount = 64 << 20
    private static let maximumMilliseconds: Int64 = 250
    private static let maximumAnswerByteCount = 4 << 20

    func actions(for request: SearchRecordsRequest) -> [AuthorizableAction] { [.topic(.read, request.topicName)] }

    func handle(_ request: SearchRecordsRequest, _ call: Call<SearchRecordsRequest>) {
        @Sendable func refuse(_ error: PartitionError) {
            call.respond(SearchRecordsResponse(errorCode: error.code, errorMessage: error.message))
        }
        do throws(PartitionError) {
            try call.rights.checkTopic(.read, request.topicName)
            try partitions.place(of: request.topicName, request.partitionIndex).run(for: .asTheyAre) { result in
                do throws(PartitionError) {
                    let partition = try result.get()
                    let step: @Sendable () -> Void = {
                        // Who has left meanwhile keeps nobody waiting.
                        guard
                            call.eventLoop.inEventLoop || (try? call.eventLoop.submit { call.isWanted }.wait()) == true
                        else { return call.respondNothing() }
                        do throws(PartitionError) {
                            call.respond(try Self.search(request, in: partition, for: call.owner))
                        } catch {
                            refuse(error)
                        }
                    }
                    (partition.logs.ownThreads?.searches ?? lane).inTurn(for: call.owner) { call.pay(for: step) }
                } catch { refuse(error) }
            }
        } catch { refuse(error) }
    }

    private static func search(
        _ request: SearchRecordsRequest, in partition: Partition, for owner: String
    ) throws(PartitionError) -> SearchRecordsResponse {
        let begun = partition.world.monotonicMilliseconds
        var answer = SearchRecordsResponse(
            startOffset: partition.log.logStartOffset, endOffset: partition.highWatermark)
        var (next, answerByteCount) = (max(request.offset, answer.startOffset), 0)
        let filter = Filter(request)
        let mostRecords = Int(max(1, min(request.maxRecords, 10_000)))
        while answer.records.count < mostRecords, answerByteCount < maximumAnswerByteCount,
            answer.seenBytes < maximumByteCount
        {
            // However long that takes, it gets on; and what is found is shown soon.
            let patience = answer.records.isEmpty ? maximumMilliseconds : maximumMilliseconds / 5
            if answer.seenBytes > 0, partition.world.monotonicMilliseconds - begun >= patience { break }
            let read = FetchRead(offset: next, maxBytes: 1 << 20, isolation: .readCommitted)
            let fetched = try partition.read(read)
            let records: [Record]?
            do throws(KafkaError) { records = try fetched.records(from: &next, for: owner) } catch {
                throw PartitionError(error.code, error.message)
            }
            guard let records else { break }
            answer.seenBytes += Int64(fetched.records.byteCount)
            for record in records where filter.takes(record) {
                guard answer.records.count < mostRecords, answerByteCount < maximumAnswerByteCount else {
                    next = record.offset
                    break
                }
                let found = SearchRecordsResponse.FoundRecord(
                    record, most: min(Int(max(0, request.maxValueBytes)), 1 << 20))
                answerByteCount += found.byteCount
                answer.records.append(found)
            }
        }
        answer.nextOffset = next
        return answer
    }

    /// What a record must have to be found.
    private struct Filter {
        private let text: [UInt8]
        /// For each beginning of the text, how much of its end is a beginning, too: no byte is looked at again (Knuth, Morris and Pratt,
        /// 1977).
        private let borders: [Int]
        private let times: ClosedRange<Int64>?

        init(_ request: SearchRecordsRequest) {
            let text = Array((request.text ?? "").utf8)
            var borders = [Int](repeating: 0, count: text.count)
            for end in text.indices.dropFirst() {
                var border = borders[end - 1]
                while border > 0, text[border] != text[end] { border = borders[border - 1] }
                borders[end] = text[border] == text[end] ? border + 1 : 0
            }
            (self.text, self.borders) = (text, borders)
            let first = request.fromTimestamp < 0 ? .min : request.fromTimestamp
            let last = request.toTimestamp < 0 ? .max : request.toTimestamp
            times = first <= last ? first...last : nil
        }

        func takes(_ record: Record) -> Bool {
            guard times?.contains(record.timestamp.milliseconds) == true else { return false }
            return text.isEmpty || has(record.value) || has(record.key)
                || record.headers.contains { has(ByteBuffer(string: $0.key)) || has($0.value) }
        }

        private func has(_ bytes: ByteBuffer?) -> Bool {
            guard let bytes, bytes.readableBytes >= text.count else { return false }
            return bytes.withUnsafeReadableBytes { bytes in
                text.withUnsafeBufferPointer { text in
                    var matched = 0
                    for byte in bytes {
                        while matched > 0, text[matched] != byte { matched = borders[matched - 1] }
                        if text[matched] == byte { matched += 1 }
                        if matched == text.count { return true }
                    }
                    return false
                }
            }
        }
    }
}

extension SearchRecordsResponse.FoundRecord {
    fileprivate init(_ record: Record, most: Int) {
        // Copied: a slice would keep its whole batch in memory.
        func cut(_ bytes: ByteBuffer?, to limit: Int = .max) -> ByteBuffer? {
            bytes.map { ByteBuffer(bytes: $0.readableBytesView.prefix(min(most, limit))) }
        }
        self.init(
            offset: record.offset, timestamp: record.timestamp.milliseconds, key: cut(record.key),
            value: cut(record.value), valueSize: Int32(clamping: record.value?.readableBytes ?? -1),
            headers: record.headers.prefix(Self.maximumHeaderCount).map {
                .init(name: String($0.key.unicodeScalars.prefix(1000)), value: cut($0.value, to: 16 << 10))
            })
        if case let more = record.headers.count - headers.count, more > 0 {
            headers.append(.init(name: "… and \(more) more", value: nil))
        }
    }

    private static let maximumHeaderCount = 200

    fileprivate var byteCount: Int {
        (key?.readableBytes ?? 0) + (value?.readableBytes ?? 0)
            + headers.reduce(0) {
                $0 + MemoryLayout.size(ofValue: $1) + $1.name.utf8.count + ($1.value?.readableBytes ?? 0)
            }
    }
}
