import NIOCore
import Synchronization

/// The sockets of a node's process, which close when it ends.
final class ClusterProcess: Sendable {
    struct Ended: Error {}

    private let channels = Mutex<[any Channel]?>([])

    /// - Throws: if the process has ended.
    func add(_ channel: any Channel) throws {
        let isAlive = channels.withLock { channels in
            channels?.append(channel)
            return channels != nil
        }
        if !isAlive { throw Ended() }
    }

    /// Breaks its connections; it goes on listening.
    func disconnect() {
        for channel in channels.withLock({ $0 ?? [] }) where channel.remoteAddress != nil {
            channel.close(promise: nil)
        }
    }

    func end() {
        let open = channels.withLock { channels in
            defer { channels = nil }
            return channels ?? []
        }
        for channel in open { channel.close(promise: nil) }
    }
}
