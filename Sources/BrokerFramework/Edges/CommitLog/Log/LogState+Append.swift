internal import BrokerModel
internal import BrokerPluginAPI
internal import NIOCore

/// The headers of the batches of one append; no memory of its own for one batch, which is the rule.
private struct AppendedHeaders {
    var first: RecordBatchHeader?
    var rest: [RecordBatchHeader] = []
    var lastOffset: Offset = -1
    var maxTimestamp: Timestamp = -1
    var byteCount = 0

    mutating func add(_ header: RecordBatchHeader) {
        if first == nil { first = header } else { rest.append(header) }
        lastOffset = header.lastOffset
        maxTimestamp = max(maxTimestamp, header.maxTimestamp)
        byteCount += header.totalByteCount
    }
}

extension LogState {
    /// Appends as leader: the batches get offsets, epoch and perhaps time, in place.
    mutating func append(
        _ records: inout ByteBuffer, leaderEpoch: LeaderEpoch, origin: AppendOrigin, now: Timestamp
    ) throws(LogError) -> AppendResult? {
        try checkUsable()
        var headers = AppendedHeaders()
        var producerAppend = ProducerAppend()
        var nextOffset = logEndOffset
        let stampsTime = configuration.messageTimestampType == .logAppendTime
        var position = 0
        while position < records.readableBytes {
            var header = try Self.header(in: records, at: position)
            if origin.limitsSize, header.totalByteCount > configuration.maxMessageBytes {
                throw .messageTooLarge(byteCount: header.totalByteCount, limit: configuration.maxMessageBytes)
            }
            if header.hasProducerID, let duplicate = duplicate(of: header, origin: origin) {
                try checkTransaction(of: header, repeating: duplicate)
                return duplicate
            }
            header.baseOffset = nextOffset
            header.partitionLeaderEpoch = leaderEpoch
            if stampsTime {
                header.maxTimestamp = now
                header.attributes.insert(.logAppendTime)
            }
            if header.hasProducerID {
                try add(header, in: records, at: position, origin: origin, now: now, to: &producerAppend)
            }
            headers.add(header)
            Self.stamp(header, stampsTime: stampsTime, in: &records, at: position)
            position += header.totalByteCount
            nextOffset = header.nextOffset
        }
        let limit = configuration.segmentBytes
        if headers.byteCount > limit, origin != .router {
            throw .recordListTooLarge(byteCount: headers.byteCount, limit: limit)
        }
        return try write(records, headers, producerAppend, logAppendTime: stampsTime ? now : -1, now: now)
    }

    /// Appends what another replica has: offsets and epochs stay as they are.
    mutating func appendReplicated(
        _ records: ByteBuffer, contiguous: Bool, now: Timestamp
    ) throws(LogError) -> AppendResult? {
        try checkUsable()
        var headers = AppendedHeaders()
        var producerAppend = ProducerAppend()
        var nextOffset = logEndOffset
        var position = 0
        var snapshots: [ByteBuffer] = []
        while position < records.readableBytes {
            let header: RecordBatchHeader
            do { header = try Self.header(in: records, at: position) } catch {
                // A fetch may end in the middle of a batch.
                if case .invalidBatch(.truncated) = error, position > 0 { break }
                throw error
            }
            guard contiguous ? header.baseOffset == nextOffset : header.baseOffset >= nextOffset else {
                throw .unexpectedOffset(expected: nextOffset, got: header.baseOffset)
            }
            let batch = records.getSlice(at: records.readerIndex + position, length: header.totalByteCount)
            if let problem = SegmentScan.checksumProblem(batch ?? ByteBuffer()) { throw .invalidBatch(problem) }
            if header.hasProducerID {
                try add(header, in: records, at: position, origin: .replica, now: now, to: &producerAppend)
            } else if ProducerSnapshot.isInBatch(header), let batch {
                snapshots.append(batch)
                // As its leader has: it outlasts what is before it.
                try roll(now: now)
            }
            if header.baseOffset > nextOffset { producers.holeEnd = header.baseOffset }
            headers.add(header)
            position += header.totalByteCount
            nextOffset = header.nextOffset
        }
        let whole = records.getSlice(at: records.readerIndex, length: position) ?? records
        let result = try write(whole, headers, producerAppend, logAppendTime: -1, now: now)
        for snapshot in snapshots where result != nil {
            producers.recall(from: snapshot)
            journal = ProducerJournal(start: logEndOffset)
        }
        return result
    }

    /// Rolls if due, writes, and only then changes what is known. Answers nil if the records were put `aside`.
    private mutating func write(
        _ records: ByteBuffer, _ headers: AppendedHeaders, _ producerAppend: ProducerAppend,
        logAppendTime: Timestamp, now: Timestamp
    ) throws(LogError) -> AppendResult? {
        guard let first = headers.first else {
            throw .invalidBatch(.truncated(needed: RecordBatchHeader.byteCount, available: records.readableBytes))
        }
        if aside == nil { try makeRoom(for: headers, first: first, now: now) }
        let file = activeFile
        if records.readableBytes <= PartitionLog.largestWrite {
            do { try file.write(records, at: Int64(active.size)) } catch { throw failWriting(error, at: now) }
        } else {
            // All but the last byte: what is given up is torn, whatever a crash keeps of it.
            var last = records
            let most = last.readSlice(length: records.readableBytes - 1) ?? ByteBuffer()
            guard let written = aside.take() else {
                aside = (most, logAppendTime)
                return nil
            }
            if written.logAppendTime != logAppendTime { throw .notNow(reason: "the topic's configs have changed") }
            let position = Int64(active.size + most.readableBytes)
            do { try file.write(last, at: position) } catch { throw failWriting(error, at: now) }
        }
        hasActiveFile(file)
        accept(first)
        for header in headers.rest { accept(header) }
        let aborted = producerAppend.commit(to: &producers) { journal.entries.append($0) }
        if !aborted.isEmpty { active.aborted?.append(contentsOf: aborted) }
        return AppendResult(
            baseOffset: first.baseOffset, lastOffset: headers.lastOffset, logAppendTime: logAppendTime,
            logStartOffset: logStartOffset, isDuplicate: false, mustFlush: mustFlush)
    }

    @inline(__always)
    private mutating func makeRoom(for headers: AppendedHeaders, first: RecordBatchHeader, now: Timestamp)
        throws(LogError)
    {
        try cutTornTail()
        let rolls = mustRoll(
            byteCount: headers.byteCount, lastOffset: headers.lastOffset, maxTimestamp: headers.maxTimestamp, now: now)
        // Hundreds of markers are written in one turn of a coordinator: none waits for an fsync.
        if rolls,
            !(awaitsFlush && first.attributes.contains(.control)
                && canTake(headers.byteCount, upTo: headers.lastOffset))
        {
            try roll(now: now)
        }
        if active.size == 0, active.relative(headers.lastOffset) > Offset(Int32.max) {
            // A replica whose leader's log has a hole: the segment must begin where the records do.
            moveActive(to: first.baseOffset)
        }
        // Each time that it has doubled: all at once, a few records would fill a disk.
        let size = active.size + headers.byteCount
        guard configuration.preallocate, size.leadingZeroBitCount < active.size.leadingZeroBitCount else { return }
        do { try activeFile.reserve(upTo: Int64(min(2 * size, configuration.segmentBytes))) } catch {
            throw failWriting(error, at: now)
        }
    }

    mutating func failWriting(_ error: StorageError, at now: Timestamp) -> LogError {
        (hasTornTail, lastFailedWrite) = (true, now)
        return fail(error)
    }

    /// Whether `flush.messages` asks for a flush before the newest records are acknowledged.
    private var mustFlush: Bool { logEndOffset - recoveryPoint >= configuration.flushMessages }

    private mutating func accept(_ header: RecordBatchHeader) {
        // Where compaction has left a hole, the epoch may have begun anywhere in it: another replica's records there may be false.
        if epochs.latest ?? -1 != header.partitionLeaderEpoch,
            epochs.assign(header.partitionLeaderEpoch, startOffset: logEndOffset)
        {
            epochsAreDirty = true
        }
        active.appended(header, configuration: configuration)
        recent.append(nextOffset: header.nextOffset, byteCount: header.totalByteCount)
    }

    private mutating func moveActive(to baseOffset: Offset) {
        // An empty file that holds the log's place stays, as one that cleaning has emptied does.
        if active.file != nil { sealed.append(active) }
        activate(Segment(baseOffset: baseOffset, created: active.created))
        if let last = sealed.indices.last { sealed[last].nextOffset = baseOffset }
    }

    // MARK: Checks

    private static func header(in records: ByteBuffer, at position: Int) throws(LogError) -> RecordBatchHeader {
        let header: RecordBatchHeader
        do throws(RecordBatchError) {
            header = try records.withUnsafeReadableBytes { raw throws(RecordBatchError) in
                try RecordBatch.header(of: UnsafeRawBufferPointer(rebasing: raw[position...]))
            }
        } catch { throw .invalidBatch(error) }
        guard header.lastOffsetDelta >= 0, header.baseOffset >= 0,
            header.baseOffset <= Offset.max - Offset(Int32.max) - 1
        else { throw .invalidBatch(.badLastOffsetDelta(header.lastOffsetDelta)) }
        return header
    }

    /// The answer for a batch that was appended before; nil for a new one.
    func duplicate(of header: RecordBatchHeader, origin: AppendOrigin) -> AppendResult? {
        let known = header.attributes.contains(.control) ? nil : producers[header.producerID]
        let found: ProducerState.Batch? =
            switch origin {
            case .client: known?.duplicate(of: header)
            case .router:
                known.flatMap {
                    $0.hasPassed(epoch: header.producerEpoch, sequence: header.baseSequence) ? $0.batches.last : nil
                }
            case .coordinator, .transaction, .marker, .raftLeader, .replica: nil
            }
        guard let batch = found else { return nil }
        return AppendResult(
            baseOffset: batch.firstOffset, lastOffset: batch.lastOffset, logAppendTime: batch.timestamp,
            logStartOffset: logStartOffset, isDuplicate: true, mustFlush: mustFlush)
    }

    /// What a transaction has that is over is not repeated. librdkafka gives the sequence numbers of batches that it has given up in
    /// an abort to the next ones, also if they were appended: these would be committed without being in the log.
    private func checkTransaction(of header: RecordBatchHeader, repeating known: AppendResult) throws(LogError) {
        guard header.attributes.contains(.transactional) else { return }
        if let start = producers[header.producerID]?.transactionStart, start <= known.lastOffset { return }
        throw .sequenceOfEndedTransaction(header.producerID)
    }

    private func add(
        _ header: RecordBatchHeader, in records: ByteBuffer, at position: Int, origin: AppendOrigin,
        now: Timestamp, to append: inout ProducerAppend
    ) throws(LogError) {
        if header.attributes.contains(.control) {
            guard let bytes = records.getSlice(at: records.readerIndex + position, length: header.totalByteCount),
                let marker = try? EndTransactionMarker(RecordBatch(bytes))
            else { return }
            return try append.add(marker, header: header, strictness: origin.strictness, in: producers)
        }
        if configuration.verifiesTransactions, header.attributes.contains(.transactional),
            let verification = origin.verification,
            !producers.hasOpenTransaction(header.producerID, epoch: header.producerEpoch),
            !producers.isVerified(header.producerID, by: verification)
        {
            throw .unverifiedTransaction(header.producerID)
        }
        // A follower whose clock is behind would forget the producer when that is set right.
        let seen = origin.strictness == .none ? max(now, header.maxTimestamp) : now
        try append.add(header, at: seen, strictness: origin.strictness, in: producers)
    }

    // MARK: Stamping

    private static func stamp(
        _ header: RecordBatchHeader, stampsTime: Bool, in records: inout ByteBuffer, at position: Int
    ) {
        // A batch is a slice of the frame that it came in, so the buffer's storage is shared and writing through the
        // buffer would copy the batch. Nobody else reads these bytes, which is the caller's promise.
        records.withUnsafeReadableBytes { raw in
            let slice = UnsafeRawBufferPointer(rebasing: raw[position..<position + header.totalByteCount])
            let batch = UnsafeMutableRawBufferPointer(mutating: slice)
            batch.storeBigEndian(header.baseOffset, at: RecordBatchHeader.Position.baseOffset)
            batch.storeBigEndian(header.partitionLeaderEpoch, at: RecordBatchHeader.Position.partitionLeaderEpoch)
            guard stampsTime else { return }
            batch.storeBigEndian(header.attributes.rawValue, at: RecordBatchHeader.Position.attributes)
            batch.storeBigEndian(header.maxTimestamp.milliseconds, at: RecordBatchHeader.Position.maxTimestamp)
            batch.storeBigEndian(RecordBatch.checksum(of: slice), at: RecordBatchHeader.Position.checksum)
        }
    }
}
