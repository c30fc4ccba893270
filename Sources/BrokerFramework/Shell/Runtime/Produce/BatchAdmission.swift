package import BrokerMetadata
package import BrokerModel
internal import BrokerPluginAPI
internal import BrokerPrimitives
internal import BrokerWorld
package import NIOCore

/// Decides whether what a producer sent for a partition may be appended, and in which form.
///
/// Everything is checked before the partition is touched: the batch's frame, checksum and records, its timestamps,
/// its keys on a compacted topic. A batch is stored as it came unless the topic asks for another codec or the
/// batch's header does not tell the truth about its timestamps. Source: Kafka's LogValidator, as facts.
package struct BatchAdmission: Sendable {
    /// What was admitted.
    package struct Admitted: Sendable {
        package var bytes: ByteBuffer
        package var header: RecordBatchHeader
        /// How many more bytes than were sent count against a quota: its topic may have decompressed it ten thousandfold.
        var surcharge = 0
        /// About how many bytes its records take when they are taken apart; 0 unless its topic routes.
        var expandedByteCount = 0
    }

    /// The most that one batch may decompress to. Kafka has no such limit, and so no defence.
    package static let decompressedByteCountLimit = 128 << 20
    /// What a broker with little memory takes of that from producers: its cleaner meets the batch again after every start.
    private static let affordableByteCount = max(32 << 20, Machine.usableByteCount / 16)

    /// To compress a byte takes as long as to decompress so many, at the usual levels.
    private static let costOfCompressing = 32

    private let codecs: TopicCodecs
    private let requiresKeys: Bool
    /// `socket.request.max.bytes`, which the other brokers are taken to have, too.
    private let largestRequest: Int

    /// - Parameter requiresKeys: whether a cleanup policy of the topic decides by keys.
    package init(codecs: TopicCodecs, requiresKeys: Bool = false, largestRequest: Int = .max) {
        (self.codecs, self.requiresKeys, self.largestRequest) = (codecs, requiresKeys, largestRequest)
    }

    /// Judges `bytes`, which a Produce request of `version` has for a partition of a topic configured as `config`.
    ///
    /// - Parameters:
    ///   - now: wall clock.
    ///   - room: how many bytes may be decompressed now; where that is bounded, it is lessened by those that were.
    ///   - owner: in whose turn a large batch waits for a `LargeBatchPlace`.
    ///   - intercept: answers the records to take in place of those it is given; nil to take them as they are.
    package func admit(
        _ bytes: ByteBuffer?, version: Int16, isTransactional: Bool, config: TopicConfig, now: Timestamp,
        room: inout Int, owner: String = "", intercept: ((RecordSequence) throws(PartitionError) -> [Record]?)? = nil
    ) throws(PartitionError) -> Admitted {
        guard let bytes, bytes.readableBytes > 0 else { throw Self.refusal(ofScrap: bytes) }
        var batch = try batch(in: bytes)
        try checkHeader(batch, version: version, isTransactional: isTransactional, config: config)
        do { try batch.validateChecksum() } catch { throw PartitionError(.corruptMessage, error.description) }

        var compression = batch.header.attributes.compression
        let target = config.compression ?? codecs.customTarget ?? compression
        if compression == .gzip || compression == .zstd {
            // Each few bytes of theirs may bring new tables, which take time and make no output.
            room -= min(room, 12 * batch.payload.readableBytes)
        }
        var place = LargeBatchPlace(for: owner)
        var payload = try payload(
            of: batch, room: &room, affording: max(Self.affordableByteCount, config.maxMessageBytes), in: &place)
        if target != compression, target != .none {
            let isThorough = config.level(of: target).map { target == .lz4 ? $0 != 9 : $0 > 3 } ?? false
            room -= min(room, payload.readableBytes * Self.costOfCompressing * (isThorough ? 64 : 1))
            guard room > 0 else { throw PartitionError.lackOfRoom }
        }
        var summary = try summarize(batch, payload)
        if let intercept, let records = try intercept(batch.records(from: payload)) {
            batch = try rebuilt(batch, of: records)
            (compression, payload) = (.none, batch.payload)
            summary = try summarize(batch, payload)
        }
        if requiresKeys, summary.firstRecordWithoutKey != nil {
            throw PartitionError(
                .invalidRecord, "The topic is compacted, so every record must have a key.",
                records: problems(batch, payload, "a compacted topic's records must have a key") { $0.key == nil })
        }
        if config.timestampType == .createTime {
            try checkTimestamps(summary, batch, payload, config: config, now: now)
        }
        var admitted = try admitted(
            batch, payload: payload, compression: compression, target: target, summary: summary, config: config)
        // Interceptors and another codec may have added to it; Kafka looks again, too.
        try checkSize(admitted.header, config, isIntercepted: intercept != nil)
        if config.partitionerMode == .route {
            try checkRoutable(admitted.header, payload, config)
            admitted.expandedByteCount = payload.readableBytes + 32 * summary.headerCount
        }
        return admitted
    }

    /// The answer to what is shorter than a batch's header.
    static func refusal(ofScrap bytes: ByteBuffer?) -> PartitionError {
        if let bytes, bytes.readableBytes > 0 {
            do { _ = try RecordBatch(bytes) } catch { return PartitionError(.invalidRecord, error.description) }
        }
        return PartitionError(.invalidRecord, "there are no records")
    }

    private func summarize(_ batch: RecordBatch, _ payload: ByteBuffer) throws(PartitionError) -> RecordBatchSummary {
        do { return try batch.summarize(payload: payload) } catch {
            throw PartitionError(error == .tooManyItems ? .messageTooLarge : .invalidRecord, error.description)
        }
    }

    /// The batch with other records in it, uncompressed.
    private func rebuilt(_ batch: RecordBatch, of records: [Record]) throws(PartitionError) -> RecordBatch {
        var builder = RecordBatchBuilder(baseOffset: batch.header.baseOffset)
        for record in records { builder.append(record) }
        var header = batch.header
        header.attributes = header.attributes.with(compression: .none)
        header.baseTimestamp = records.first?.timestamp ?? header.baseTimestamp
        header.maxTimestamp = records.reduce(header.baseTimestamp) { max($0, $1.timestamp) }
        return try self.batch(in: RecordBatchBuilder.assemble(header: header, payload: builder.payload))
    }

    private func batch(in bytes: ByteBuffer) throws(PartitionError) -> RecordBatch {
        let batch: RecordBatch
        do { batch = try RecordBatch(bytes) } catch { throw PartitionError(.invalidRecord, error.description) }
        guard batch.buffer.readableBytes == bytes.readableBytes else {
            throw PartitionError(.invalidRecord, "a produce request must hold exactly one batch for a partition")
        }
        return batch
    }

    private func checkHeader(
        _ batch: RecordBatch, version: Int16, isTransactional: Bool, config: TopicConfig
    ) throws(PartitionError) {
        let header = batch.header
        try checkSize(header, config, isIntercepted: false)
        guard header.baseOffset == 0 else {
            throw PartitionError(.invalidRecord, "the batch's base offset is \(header.baseOffset), not 0")
        }
        guard header.recordCount > 0, header.lastOffsetDelta >= 0,
            Int64(header.recordCount) == Int64(header.lastOffsetDelta) + 1
        else {
            let mismatch = RecordBatchError.countDoesNotMatchOffsets(
                count: header.recordCount, lastOffsetDelta: header.lastOffsetDelta)
            throw PartitionError(.invalidRecord, mismatch.description)
        }
        if header.attributes.contains(.control) {
            throw PartitionError(.invalidRecord, "clients may not write control batches")
        }
        if header.attributes.contains(.transactional), !isTransactional {
            throw PartitionError(
                .transactionalIdAuthorizationFailed, "the batch is transactional, the request names no transactional id"
            )
        }
        if header.producerID >= 0, header.producerEpoch < 0 || header.baseSequence < 0 {
            throw PartitionError(
                .invalidRecord, "the batch has a producer id but no producer epoch or no sequence number")
        }
        if RouterProducerID.contains(header.producerID) {
            throw PartitionError(.invalidRecord, "the batch has a producer id that is the broker's own")
        }
        let compression = header.attributes.compression
        if let refusal = codecs.refusal(of: compression) { throw PartitionError(.unsupportedCompressionType, refusal) }
        if compression == .zstd, version < 7 {
            throw PartitionError(.unsupportedCompressionType, "zstd needs Produce version 7 or later")
        }
    }

    /// A router sends a batch as it is stored, or compresses its parts anew, perhaps much worse: brokers and consumers must be
    /// able to take them. Their timestamps get a new base, which can make each record but the first ten bytes longer.
    private func checkRoutable(_ header: RecordBatchHeader, _ payload: ByteBuffer, _ config: TopicConfig)
        throws(PartitionError)
    {
        let room = min(largestRequest, 100 << 20) / 10 * 9 - 10 * (Int(header.recordCount) - 1)
        let limit = min(max(config.maxMessageBytes, 24 << 20), max(room, 0))
        let size = max(payload.readableBytes, header.totalByteCount - RecordBatchHeader.byteCount)
        guard size > limit else { return }
        throw PartitionError(.messageTooLarge, "the records take \(size) bytes; partitioner.mode=route allows \(limit)")
    }

    private func checkSize(_ header: RecordBatchHeader, _ config: TopicConfig, isIntercepted: Bool)
        throws(PartitionError)
    {
        let limit = isIntercepted ? TopicConfig.intercepted(limit: config.maxMessageBytes) : config.maxMessageBytes
        guard header.totalByteCount <= limit else {
            throw PartitionError(
                .messageTooLarge,
                "the batch has \(header.totalByteCount) bytes; max.message.bytes is \(config.maxMessageBytes)"
                    + (isIntercepted ? ", which interceptors may bring to \(limit)" : ""))
        }
        guard header.totalByteCount <= config.segmentBytes else {
            throw PartitionError(
                .recordListTooLarge,
                "the batch has \(header.totalByteCount) bytes; segment.bytes is \(config.segmentBytes)")
        }
    }

    /// The records of a stored batch, decompressed, for those who are few; nil if they do not decompress.
    package func decompressed(_ batch: RecordBatch) -> ByteBuffer? { try? decompressed(batch, within: .max) }

    /// The same for clients; nil also if there is no place for it.
    func decompressed(_ batch: RecordBatch, in place: inout LargeBatchPlace) -> ByteBuffer? {
        var room = Int.max
        return try? payload(of: batch, room: &room, affording: .max, in: &place)
    }

    /// - Throws: an error that `lacksRoom` if it decompresses to more than `room` bytes.
    func decompressed(_ batch: RecordBatch, within room: Int) throws(PartitionError) -> ByteBuffer {
        var room = room
        return try payload(of: batch, room: &room, affording: .max)
    }

    private func payload(
        of batch: RecordBatch, room: inout Int, affording affordable: Int, in place: inout LargeBatchPlace
    ) throws(PartitionError) -> ByteBuffer {
        if room > LargeBatchPlace.smallByteCount {
            // Only trying tells how large it is.
            do { return try decompressed(batch, within: LargeBatchPlace.smallByteCount) } catch {
                guard error.lacksRoom else { throw error }
            }
            try place.take()
        }
        return try payload(of: batch, room: &room, affording: affordable)
    }

    private func payload(
        of batch: RecordBatch, room: inout Int, affording affordable: Int
    ) throws(PartitionError) -> ByteBuffer {
        let compression = batch.header.attributes.compression
        if compression == .none { return batch.payload }
        guard batch.payload.readableBytes <= room else { throw PartitionError.lackOfRoom }
        let codec = try codec(for: compression)
        let most = min(Self.decompressedByteCountLimit, affordable)
        var payload = ByteBuffer()
        do {
            try codec.decompress(batch.payload, limit: min(most, room), into: &payload)
        } catch {
            // It may have used all of it before it failed.
            room = 0
            if case .tooLarge(let limit) = error {
                // At that error Java splits the batch; a corrupt one it would send again and again.
                throw limit < most ? .lackOfRoom : PartitionError(.messageTooLarge, error.description)
            }
            if case .failed(let reason) = error {
                throw PartitionError(.requestTimedOut, "The batch could not be decompressed: \(reason). Try again.")
            }
            throw PartitionError(.corruptMessage, RecordBatchError.undecompressible(error.description).description)
        }
        room -= payload.readableBytes
        return payload
    }

    private func codec(for type: CompressionType) throws(PartitionError) -> any CompressionCodec {
        if let codec = codecs[type] { return codec }
        throw PartitionError(.unsupportedCompressionType, "this broker has no codec for \(codecs.name(of: type))")
    }

    private func checkTimestamps(
        _ summary: RecordBatchSummary, _ batch: RecordBatch, _ payload: ByteBuffer, config: TopicConfig,
        now: Timestamp
    ) throws(PartitionError) {
        let latest = now + config.timestampAfterMaxMilliseconds
        let earliest = now - config.timestampBeforeMaxMilliseconds
        guard summary.maxTimestamp > latest || summary.minTimestamp < earliest else { return }
        // A record without a timestamp, −1, is never out of bounds.
        let refused = problems(batch, payload, "its timestamp is out of bounds") { record in
            record.timestamp > latest || record.timestamp != -1 && record.timestamp < earliest
        }
        guard !refused.isEmpty else { return }
        throw PartitionError(
            .invalidTimestamp,
            "One or more timestamps are out of bounds: message.timestamp.before.max.ms is "
                + "\(config.timestampBeforeMaxMilliseconds), message.timestamp.after.max.ms is "
                + "\(config.timestampAfterMaxMilliseconds), and the broker's time is \(now).",
            records: refused)
    }

    /// So many wrong records of a batch are named.
    private static let maximumProblemCount = 1_000

    /// Names the first records that are wrong. Only for batches that are refused: it looks at each record closely.
    private func problems(
        _ batch: RecordBatch, _ payload: ByteBuffer, _ message: String, where isWrong: (Record) -> Bool
    ) -> [PartitionError.RecordProblem] {
        var records = batch.records(from: payload)
        records.readsHeaders = false
        var problems: [PartitionError.RecordProblem] = []
        var index = 0
        while problems.count < Self.maximumProblemCount, let record = try? records.next() {
            if isWrong(record) { problems.append(PartitionError.RecordProblem(index: index, message: message)) }
            index += 1
        }
        return problems
    }

    private func admitted(
        _ batch: RecordBatch, payload: ByteBuffer, compression: CompressionType, target: CompressionType,
        summary: RecordBatchSummary, config: TopicConfig
    ) throws(PartitionError) -> Admitted {
        // Who sets the timestamps is the topic's choice; the log sets the bit where it is the broker.
        let truthful =
            summary.maxTimestamp == batch.header.maxTimestamp && !batch.header.attributes.contains(.logAppendTime)
        if target == compression, truthful { return Admitted(bytes: batch.buffer, header: batch.header) }

        var header = batch.header
        header.maxTimestamp = summary.maxTimestamp
        var (kept, stored) = (compression, batch.payload)
        if target == .none {
            (kept, stored) = (.none, payload)
        } else if target != compression {
            let codec = try codec(for: target)
            var compressed = ByteBuffer()
            // Where the codec fails, the batch stays as it was received.
            let level = config.level(of: target, for: payload.readableBytes)
            if (try? codec.compress(payload, level: level, into: &compressed)) != nil {
                (kept, stored) = (target, compressed)
            }
        }
        header.attributes = header.attributes.with(compression: kept).subtracting(.logAppendTime)
        header.batchLength = Int32(
            truncatingIfNeeded: RecordBatchHeader.byteCount - RecordBatchHeader.overhead + stored.readableBytes)
        return Admitted(
            bytes: RecordBatchBuilder.assemble(header: header, payload: stored), header: header,
            surcharge: stored.readableBytes / 8 - batch.buffer.readableBytes)
    }
}
