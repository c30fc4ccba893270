internal import BrokerCLibrary
internal import BrokerPluginAPI
internal import NIOCore

/// The socket of a channel whose bytes go out as they are. It is offered them at once, and only what it does not take is left to the
/// channel: that cannot say that more follows, so an answer's head and its records would each be a packet and a wake-up of the client.
///
/// On the channel's event loop; it sends only while nothing waits in the channel. An error counts as no bytes: the channel meets it, too.
struct PlainSocket {
    private let core: any NIOTransportAccessibleChannelCore<NIOBSDSocket.Handle>

    /// Nil for a channel that has no socket.
    init?(_ channel: any Channel) {
        guard let core = channel as? any NIOTransportAccessibleChannelCore<NIOBSDSocket.Handle> else { return nil }
        self.core = core
    }

    /// Answers how many bytes were taken.
    ///
    /// - Parameter isLast: if not, they wait for those that follow.
    func send(_ bytes: ByteBuffer, isLast: Bool) -> Int {
        #if os(Linux)
            bytes.withUnsafeReadableBytes { raw in
                taken { sendto($0, raw.baseAddress, raw.count, isLast ? 0 : Int32(MSG_MORE), nil, 0) }
            }
        #else
            0
        #endif
    }

    /// Answers how many bytes were taken.
    func send(_ region: StorageRegion) -> Int {
        #if os(Linux)
            var offset = off_t(region.offset)
            return withExtendedLifetime(region) {
                taken { sendfile($0, region.descriptor.number, &offset, region.count) }
            }
        #else
            0
        #endif
    }

    /// Reads what has come, straight to where it is needed. Answers how many bytes that were.
    func receive(into memory: UnsafeMutableRawBufferPointer) -> Int {
        taken { recv($0, memory.baseAddress, memory.count, 0) }
    }

    /// Whether the other side has closed, which the channel hears only behind all that came before.
    var isHungUp: Bool {
        #if os(Linux)
            let event: Int16 = 0x2000  // POLLRDHUP
        #else
            let event = Int16(POLLHUP)
        #endif
        return taken { descriptor in
            var asked = pollfd(fd: descriptor, events: event, revents: 0)
            return Int(poll(&asked, 1, 0))
        } > 0
    }

    private func taken(by call: (NIOBSDSocket.Handle) -> Int) -> Int {
        max(0, (try? core.withUnsafeTransport(call)) ?? 0)
    }
}
