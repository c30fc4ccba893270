internal import BrokerPluginAPI
internal import NIOCore
internal import Synchronization

/// The content of one file.
///
/// Bytes lie in chunks. A read copies: a slice would keep its chunk, uncounted, for as long as a client likes.
final class MemoryNode: Sendable {
    static let chunkSize = 1 << 20

    struct Content {
        var chunks: [ByteBuffer] = []
        var size = 0
        var modified: Timestamp
        var isRemoved = false
    }

    let content: Mutex<Content>

    init(modified: Timestamp) { content = Mutex(Content(modified: modified)) }
}

extension MemoryNode.Content {
    func read(at offset: Int, count: Int) -> ByteBuffer {
        let end = min(size, offset + count)
        guard offset >= 0, offset < end else { return ByteBuffer() }
        var result = ByteBufferAllocator().buffer(capacity: end - offset)
        var position = offset
        while position < end {
            let start = position % MemoryNode.chunkSize
            let length = min(end - position, MemoryNode.chunkSize - start)
            result.writeBytes(chunks[position / MemoryNode.chunkSize].readableBytesView[start..<start + length])
            position += length
        }
        return result
    }

    mutating func write(_ bytes: ByteBuffer, at offset: Int) {
        if offset > size { resize(to: offset) }
        var bytes = bytes
        var position = offset
        while bytes.readableBytes > 0 {
            let index = position / MemoryNode.chunkSize
            let start = position % MemoryNode.chunkSize
            let length = min(bytes.readableBytes, MemoryNode.chunkSize - start)
            if index == chunks.count { chunks.append(ByteBuffer()) }
            chunks[index].setBytes(bytes.readableBytesView.prefix(length), at: start)
            bytes.moveReaderIndex(forwardBy: length)
            let end = start + length
            if chunks[index].writerIndex < end { chunks[index].moveWriterIndex(to: end) }
            position += length
        }
        size = max(size, position)
    }

    mutating func resize(to newSize: Int) {
        while size < newSize {
            write(ByteBuffer(repeating: 0, count: min(newSize - size, MemoryNode.chunkSize)), at: size)
        }
        guard size > newSize else { return }
        let kept = (newSize + MemoryNode.chunkSize - 1) / MemoryNode.chunkSize
        chunks.removeSubrange(kept...)
        let last = newSize % MemoryNode.chunkSize
        if last > 0 { chunks[kept - 1].moveWriterIndex(to: last) }
        size = newSize
    }
}
