import BrokerModel
import BrokerPluginAPI
import BrokerTestKit
import BrokerWorld
import Codecs
import Logging
import NIOCore
import Testing

@testable import BrokerCommitLog
@testable import BrokerRuntime

/// Keeps the records whose offsets are in a set; takes note of so many.
private struct Chosen: RecordFilter {
    var kept: Set<Offset>
    var room = Int.max
    var deleteHorizon: Timestamp?

    mutating func observe(_ record: Record) -> Bool {
        guard room > 0 else { return false }
        room -= 1
        return true
    }

    mutating func keeps(_ record: Record) -> Bool { kept.contains(record.offset) }
}

@Suite struct RewritePassTests {
    private let codecs = TopicCodecs(CodecRegistry(BuiltInCodecs.all))
    private let use = PluginContainment(world: TestWorld().world, logger: Logger(label: "test"))
        .use(.cleanupPolicy, "chosen", topic: nil)

    @Test(arguments: [CompressionType.none, .lz4])
    func `a batch with tombstones notes when they may go, once, and keeps their times`(_ codec: CompressionType) throws
    {
        var builder = RecordBatchBuilder()
        builder.append(timestamp: 1000, key: ByteBuffer(string: "a"), value: nil)
        builder.append(timestamp: 1007, key: ByteBuffer(string: "b"), value: ByteBuffer(string: "b"))
        let old = try RecordBatch(builder.build(codec))
        let before = try records(old.buffer)
        var left = old
        for now: Timestamp in [5_000, 6_000] {
            var pass = pass(Chosen(kept: [0, 1], deleteHorizon: now + 100))
            let hasRoom = pass.observe(left)
            #expect(hasRoom)
            let kept = pass.left(of: left)
            left = try RecordBatch(#require(kept))
        }
        #expect(left.header.deleteHorizon == 5_100)
        #expect(left.header.maxTimestamp == 1007)
        #expect(try records(left.buffer) == before)
        // A replica that has copied it has yet to remove what it ends.
        var copy = pass(Chosen(kept: [0, 1], deleteHorizon: 7_000))
        copy.firstUnseen = 1
        _ = copy.observe(left)
        let renewed = copy.left(of: left)
        #expect(try RecordBatch(#require(renewed)).header.deleteHorizon == 7_000)
        // Without a tombstone there is nothing to note.
        var pass = pass(Chosen(kept: [1], deleteHorizon: 9_000))
        _ = pass.observe(left)
        let last = pass.left(of: left)
        #expect(try RecordBatch(#require(last)).header.deleteHorizon == nil)
    }

    @Test func `a batch that would outgrow its segment stays whole, and so do the tombstones behind it`() throws {
        var builder = RecordBatchBuilder()
        builder.append(timestamp: 1000, key: ByteBuffer(string: "a"), value: nil)
        let old = try RecordBatch(builder.build())
        // To count its time from the horizon takes a byte more.
        for room in [0, 1] {
            var pass = pass(Chosen(kept: [0], deleteHorizon: 5_000))
            pass.room = room
            _ = pass.observe(old)
            let left = pass.left(of: old)
            #expect(left?.readableBytes == old.buffer.readableBytes + room)
            #expect(pass.room == 0 && pass.end == 1 && pass.keepsTombstones == (room == 0))
        }
    }

    private func batch(
        _ base: Offset, _ count: Int, _ compression: CompressionType = .none, producer: ProducerID = -1,
        attributes: BatchAttributes = []
    ) throws -> RecordBatch {
        var builder = RecordBatchBuilder(
            baseOffset: base, partitionLeaderEpoch: 3, producerID: producer, producerEpoch: producer < 0 ? -1 : 0,
            baseSequence: producer < 0 ? -1 : Int32(base), attributes: attributes)
        for index in 0..<count {
            builder.append(
                timestamp: 1000 + Int64(base) + Int64(index), key: ByteBuffer(string: "k\(index)"),
                value: ByteBuffer(string: "value \(base + Offset(index))"),
                headers: [Record.Header(key: "h", value: nil)])
        }
        guard compression != .none, let codec = codecs[compression] else { return try RecordBatch(builder.build()) }
        var payload = ByteBuffer()
        try codec.compress(builder.payload, level: nil, into: &payload)
        return try RecordBatch(builder.build(payload: payload, compression: compression))
    }

    private func pass(
        _ filter: Chosen, aborted: [AbortedTransaction] = [], producers: [ProducerState] = [],
        markers: RewritePass.Markers? = nil
    ) -> RewritePass {
        RewritePass(filter, use: use, aborted: aborted, codecs: codecs, producers: producers, markers: markers)
    }

    /// A producer that the log remembers, whose last batch was this.
    private func producer(_ last: RecordBatch) -> ProducerState {
        var producer = ProducerState(producerID: last.header.producerID)
        producer.append(last.header, at: 0)
        return producer
    }

    private func records(_ bytes: ByteBuffer) throws -> [Record] {
        let batch = try RecordBatch(bytes)
        try batch.validateChecksum()
        let compression = batch.header.attributes.compression
        guard compression != .none else {
            var records = batch.records
            return try records.collect()
        }
        var payload = ByteBuffer()
        try #require(codecs[compression]).decompress(batch.payload, limit: 1 << 20, into: &payload)
        var records = batch.records(from: payload)
        return try records.collect()
    }

    @Test(arguments: [CompressionType.none, .gzip, .snappy, .lz4, .zstd])
    func `what is kept of a batch keeps its offsets, times, headers and sequence`(compression: CompressionType) throws {
        let old = try batch(100, 10, compression, producer: 7)
        var all = try records(old.buffer)
        var pass = pass(Chosen(kept: [102, 103, 108]))
        let hasRoom = pass.observe(old)
        #expect(hasRoom && pass.end == 110)
        let kept = pass.left(of: old)
        let left = try #require(kept)
        all.removeAll { ![102, 103, 108].contains($0.offset) }
        #expect(try records(left) == all)
        let header = try RecordBatch(left).header
        #expect(header.baseOffset == 100 && header.lastOffset == 109, "the batch covers what it covered")
        #expect(header.baseSequence == 100 && header.producerID == 7 && header.partitionLeaderEpoch == 3)
        #expect(header.attributes.compression == compression && header.maxTimestamp == 1108)
    }

    @Test func `a batch that loses nothing stays byte for byte`() throws {
        let old = try batch(0, 5, .zstd)
        var pass = pass(Chosen(kept: Set(0..<5)))
        _ = pass.observe(old)
        let left = pass.left(of: old)
        #expect(left == old.buffer)
    }

    @Test func `an emptied batch goes, unless its producer is remembered by it`() throws {
        let batches = [
            try batch(0, 5, producer: 7), try batch(5, 5, producer: 7), try batch(10, 5), try batch(15, 5, producer: 8),
        ]
        var pass = pass(Chosen(kept: []), producers: [producer(batches[1])])
        for batch in batches { _ = pass.observe(batch) }
        let left = batches.map { pass.left(of: $0) }
        #expect(left[0] == nil && left[2] == nil && left[3] == nil)
        let last = try RecordBatch(try #require(left[1]))
        try last.validateChecksum()
        #expect(last.header.recordCount == 0 && last.header.baseSequence == 5 && last.header.lastOffset == 9)
    }

    @Test(arguments: [(8, 2), (3, 2), (0, 1)])
    func `all batches stay by which a repeat is known, and the one before if they may all be cut`(
        committed: Offset, first: Offset
    ) throws {
        let batches = try (0..<7).map { try batch($0, 1, producer: 7) }
        var known = producer(batches[0])
        for batch in batches.dropFirst() { known.append(batch.header, at: 0) }
        var pass = RewritePass(
            Chosen(kept: []), use: use, aborted: [], codecs: codecs, producers: [known], logEnd: committed)
        for batch in batches { _ = pass.observe(batch) }
        #expect(batches.filter { pass.left(of: $0) != nil }.map(\.header.baseOffset) == Array(first...6))
    }

    @Test func `the last batch of a log stays, though empty, until another follows`() throws {
        for (logEnd, stays) in [(Offset(2), true), (3, false)] {
            var pass = RewritePass(Chosen(kept: []), use: use, aborted: [], codecs: codecs, logEnd: logEnd)
            let last = try batch(0, 2)
            _ = pass.observe(last)
            let left = pass.left(of: last)
            #expect((left != nil) == stays)
            guard let left else { continue }
            let empty = try RecordBatch(left)
            #expect(empty.header.recordCount == 0 && empty.header.nextOffset == 2)
            var later = RewritePass(Chosen(kept: []), use: use, aborted: [], codecs: codecs, logEnd: 5)
            _ = later.observe(empty)
            let nothing = later.left(of: empty)
            #expect(nothing == nil)
        }
    }

    @Test func `young segments stay apart where a policy promises something by age`() {
        let segments = (0..<4).map { number in
            CleanupSegment(
                baseOffset: number, nextOffset: number + 1, byteCount: 1, largestTimestamp: Timestamp(number * 100))
        }
        let groups = Cleaner.groups(of: segments, largest: 100) { $0.largestTimestamp < 150 }
        #expect(groups.map(\.count) == [2, 1, 1])
    }

    @Test func `very many tiny segments are joined some hundred at a time`() {
        let segments = (0..<1_200).map {
            CleanupSegment(baseOffset: $0, nextOffset: $0 + 1, byteCount: 1, largestTimestamp: 0)
        }
        #expect(Cleaner.groups(of: segments, largest: 1 << 30) { _ in true }.map(\.count) == [500, 500, 200])
    }

    @Test func `what the filter had no room for stays`() throws {
        let batches = [try batch(0, 5), try batch(5, 5), try batch(10, 5)]
        var pass = pass(Chosen(kept: [], room: 7))
        let hasRoom = batches.prefix(2).map { pass.observe($0) }
        #expect(hasRoom == [true, false] && pass.end == 7)
        let left = batches.map { pass.left(of: $0) }
        #expect(left[0] == nil && left[2] == batches[2].buffer)
        #expect(try records(try #require(left[1])).map(\.offset) == [7, 8, 9])
    }

    @Test func `records of aborted transactions go, markers and other transactions stay`() throws {
        let aborted = try batch(0, 5, producer: 7, attributes: .transactional)
        let committed = try batch(5, 5, producer: 8, attributes: .transactional)
        let marker = try batch(10, 1, producer: 7, attributes: [.transactional, .control])
        var pass = pass(
            Chosen(kept: Set(0..<20)),
            aborted: [AbortedTransaction(producerID: 7, firstOffset: 0, lastOffset: 10, lastStableOffset: 0)])
        for batch in [aborted, committed, marker] { _ = pass.observe(batch) }
        let left = [aborted, committed, marker].map { pass.left(of: $0) }
        #expect(left == [nil, committed.buffer, marker.buffer])
    }

    @Test(arguments: [true, false], [0, 2, 5] as [Offset])
    func `nothing goes where a marker contradicts what is said to be aborted`(commits: Bool, from first: Offset) throws
    {
        let records = try [0, 2].map { try batch($0, 2, producer: 7, attributes: .transactional) }
        var marker = RecordBatchBuilder(
            baseOffset: 4, producerID: 7, producerEpoch: 0, attributes: [.transactional, .control])
        marker.append(
            timestamp: 1, key: (commits ? ControlRecordType.commit : .abort).key,
            value: EndTransactionMarker(commits: commits, coordinatorEpoch: 0).value)
        let batches = records + [try RecordBatch(marker.build())]
        var pass = pass(
            Chosen(kept: []),
            aborted: [AbortedTransaction(producerID: 7, firstOffset: first, lastOffset: 9, lastStableOffset: 0)])
        for batch in batches { _ = pass.observe(batch) }
        let isTrue = first == (commits ? 5 : 0)
        let left = batches.compactMap { pass.left(of: $0) }
        #expect(left.count == (isTrue ? 1 : 3) && (pass.obstacle == nil) == isTrue)
    }

    @Test func `the end of a transaction stays a while longer than its records`() throws {
        let records = try batch(0, 5, producer: 7, attributes: .transactional)
        let marker = try batch(5, 1, producer: 7, attributes: [.transactional, .control])
        func left(
            of batches: [RecordBatch], now: Timestamp, _ producers: [ProducerState] = [], keepsTombstones: Bool = false,
            isCopy: Bool = false
        ) throws -> [RecordBatch] {
            var pass = pass(
                Chosen(kept: []), producers: producers, markers: .init(now: now, horizon: now + 100))
            pass.keepsTombstones = keepsTombstones
            if isCopy { pass.firstUnseen = 0 }
            for batch in batches { _ = pass.observe(batch) }
            return try batches.compactMap { try pass.left(of: $0).map { try RecordBatch($0) } }
        }
        let first = try left(of: [records, marker], now: 1000)
        #expect(first.map(\.buffer) == [marker.buffer], "it had records until now")
        let second = try left(of: first, now: 2000)
        #expect(second.map(\.header.deleteHorizon) == [2100])
        #expect(try self.records(second[0].buffer) == self.records(marker.buffer))
        #expect(second[0].header.attributes.contains([.transactional, .control]))
        #expect(try left(of: second, now: 9000, keepsTombstones: true).count == 1)
        #expect(try left(of: second, now: 2099).map(\.buffer) == second.map(\.buffer))
        #expect(try left(of: second, now: 2100).isEmpty)
        #expect(try left(of: [records] + second, now: 5000, isCopy: true).map(\.header.deleteHorizon) == [5100])
        // Of a producer that is remembered the last sign stays: its records, or else its marker.
        #expect(try left(of: [records, marker], now: 3000, [producer(records)]).map(\.header.recordCount) == [0, 1])
        var ended = ProducerState(producerID: 7)
        ended.epoch = marker.header.producerEpoch
        #expect(try left(of: second, now: 3000, [ended]).count == 1)
    }

    @Test func `what cannot be read stays as it is`() throws {
        let good = try batch(0, 5, .gzip)
        var header = good.header
        header.attributes = header.attributes.with(compression: .zstd)
        let bad = try RecordBatch(RecordBatchBuilder.assemble(header: header, payload: good.payload))
        var pass = pass(Chosen(kept: []))
        _ = pass.observe(bad)
        let left = pass.left(of: bad)
        #expect(left == bad.buffer)
    }

    @Test(arguments: [CompressionType.none, .lz4])
    func `a pass ends at a batch for which the broker has no memory`(_ codec: CompressionType) throws {
        var pass = pass(Chosen(kept: []))
        pass.largestByteCount = 1_500
        let batches = try [batch(0, 2, codec), batch(2, 100, codec)]
        let goesOn = batches.map { pass.observe($0) }
        let left = batches.map { pass.left(of: $0) }
        #expect(goesOn == [true, false] && pass.obstacle != nil && left == [nil, batches[1].buffer])
    }
}
