import BrokerCLibrary
package import BrokerPluginAPI
package import NIOCore

extension StorageRegion {
    /// The bytes themselves, for a connection that does not take them out of the file; nil if they are not all there. May
    /// block if they are not cached, as sendfile does.
    package func bytes() -> ByteBuffer? { ByteBuffer.contents(of: descriptor.number, at: offset, count: count) }
}

extension ByteBuffer {
    /// A range of a file; nil if it is not all there.
    static func contents(of descriptor: Int32, at offset: Int64, count: Int) -> ByteBuffer? {
        var bytes = ByteBufferAllocator().buffer(capacity: count)
        while bytes.readableBytes < count {
            let missing = count - bytes.readableBytes
            let place = offset + Int64(bytes.readableBytes)
            let readCount = bytes.writeWithUnsafeMutableBytes(minimumWritableBytes: missing) { memory in
                max(0, pread(descriptor, memory.baseAddress, missing, off_t(place)))
            }
            if readCount == 0 { return nil }
        }
        return bytes
    }
}
