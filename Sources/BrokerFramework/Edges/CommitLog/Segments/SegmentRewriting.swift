internal import BrokerModel
internal import BrokerPluginAPI
internal import NIOCore

/// Copies what is to be kept of some segments into a file beside them, which ``decide()`` then puts in their place.
struct SegmentRewriting {
    let files: SegmentFiles
    let configuration: LogConfiguration
    let old: [Segment]
    /// The new segment, with its indexes.
    private(set) var segment: Segment
    private var pending = ByteBuffer()
    /// The markers that are kept: their transactions stay in the index.
    private var markers: Set<Offset> = []

    /// - Parameter old: at least one.
    init(files: SegmentFiles, configuration: LogConfiguration, old: [Segment]) {
        (self.files, self.configuration, self.old) = (files, configuration, old)
        segment = Segment(baseOffset: old[0].baseOffset, created: old[0].created)
    }

    private var path: String { files.path(segment.baseOffset, .log) }
    var cleanedPath: String { path + ".cleaned" }

    mutating func run(_ keep: (RecordBatch) throws(LogError) -> ByteBuffer?) throws(SegmentFailure) {
        let cleaned = files.storage.file(cleanedPath)
        do { try cleaned.truncate(to: 0) } catch { throw .storage(error) }
        for source in old { try copy(source, to: cleaned, keep) }
        try write(to: cleaned)
        segment.aborted = old.flatMap { $0.aborted ?? [] }.filter { markers.contains($0.lastOffset) }
        segment.seal(nextOffset: old.last?.nextOffset ?? segment.nextOffset)
        do { try cleaned.synchronize() } catch { throw .storage(error) }
    }

    /// From here on a start completes the exchange. Nobody else may have the log's directory meanwhile.
    mutating func decide() throws(StorageError) {
        try files.storage.rename(cleanedPath, to: path + ".swap")
        do throws(StorageError) { try files.storage.secureDirectory(files.directory) } catch {
            // Taken back. A failure is final: if the log went on, a start would put the file in the place of newer ones.
            do { try files.storage.remove(path + ".swap") } catch { throw StorageError(.failed, error.message) }
            throw error
        }
        segment.file = files.storage.file(path + ".swap")
    }

    private mutating func copy(
        _ source: Segment, to cleaned: any StorageFile, _ keep: (RecordBatch) throws(LogError) -> ByteBuffer?
    ) throws(SegmentFailure) {
        let file = files.log(of: source)
        var scanner = BatchScanner(file, from: 0, limit: source.size, pieceSize: 1 << 20)
        while let batch = try scanner.nextSound(in: source) {
            let kept: ByteBuffer?
            do throws(LogError) { kept = try keep(batch) } catch { throw .log(error) }
            if let kept { try add(kept, for: batch.header) }
            if pending.readableBytes >= 1 << 20 { try write(to: cleaned) }
        }
    }

    private mutating func add(_ bytes: ByteBuffer, for header: RecordBatchHeader) throws(SegmentFailure) {
        guard let kept = try? RecordBatch(bytes).header, kept.totalByteCount == bytes.readableBytes,
            kept.baseOffset >= header.baseOffset, kept.lastOffset <= header.lastOffset, kept.lastOffsetDelta >= 0
        else { throw .log(.invalidBatch(.badLastOffsetDelta(header.lastOffsetDelta))) }
        if kept.attributes.contains(.control) { markers.insert(kept.lastOffset) }
        segment.appended(kept, configuration: configuration)
        pending.writeImmutableBuffer(bytes)
    }

    private mutating func write(to cleaned: any StorageFile) throws(SegmentFailure) {
        guard pending.readableBytes > 0 else { return }
        let position = Int64(segment.size - pending.readableBytes)
        do { try cleaned.write(pending, at: position) } catch { throw .storage(error) }
        pending.clear()
    }
}
