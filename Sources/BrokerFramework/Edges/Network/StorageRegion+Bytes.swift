import BrokerCLibrary
package import BrokerPluginAPI
package import NIOCore

extension StorageRegion {
    func dropFirst(_ dropped: Int) -> StorageRegion {
        StorageRegion(descriptor: descriptor, offset: offset + Int64(dropped), count: count - dropped)
    }

    /// The bytes themselves, or the first so many; nil if they are not all there. May block if they are not cached, as sendfile does.
    package func bytes(_ most: Int = .max) -> ByteBuffer? {
        let count = min(count, most)
        var bytes = ByteBufferAllocator().buffer(capacity: count)
        while bytes.readableBytes < count {
            let missing = count - bytes.readableBytes
            let place = offset + Int64(bytes.readableBytes)
            let readCount = bytes.writeWithUnsafeMutableBytes(minimumWritableBytes: missing) { memory in
                max(0, pread(descriptor.number, memory.baseAddress, missing, off_t(place)))
            }
            if readCount == 0 { return nil }
        }
        return withExtendedLifetime(self) { bytes }
    }
}
