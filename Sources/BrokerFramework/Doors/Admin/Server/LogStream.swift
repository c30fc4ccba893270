import BrokerCLibrary
import Dispatch
import Synchronization

/// Standard error as a broker's log: whoever writes never waits for the reader, or a collector that hangs would stop the node.
///
/// A line is written at once where there is room, so that a crash takes none with it. Otherwise it waits in memory, and beyond a
/// bound is dropped. Safe on any thread.
final class LogStream: TextOutputStream, Sendable {
    private struct Backlog {
        var bytes: [UInt8] = []
        var droppedLineCount = 0
        var isDraining = false
    }

    private static let maximumBacklogByteCount = 4 << 20
    private static let drains = DispatchGroup()
    /// The last lines say why the process ends.
    private static let lastWait = atexit { _ = LogStream.drains.wait(timeout: .now() + 2) }

    private let backlog = Mutex(Backlog())
    private let report: @Sendable (_ droppedLineCount: Int, LogStream) -> Void

    /// - Parameter report: called when the reader has caught up, if lines were dropped.
    init(report: @escaping @Sendable (_ droppedLineCount: Int, LogStream) -> Void) { self.report = report }

    /// - Parameter line: is whole, with its line feed.
    func write(_ line: String) {
        backlog.withLock { backlog in
            var rest = Array(line.utf8)[...]
            while !backlog.isDraining, !rest.isEmpty, Self.hasRoom {
                Output.standardErrorPiece(rest.prefix(Int(PIPE_BUF)))
                rest = rest.dropFirst(Int(PIPE_BUF))
            }
            guard !rest.isEmpty else { return }
            guard backlog.bytes.count < Self.maximumBacklogByteCount else { return backlog.droppedLineCount += 1 }
            backlog.bytes += rest
            guard !backlog.isDraining else { return }
            backlog.isDraining = true
            _ = Self.lastWait
            DispatchQueue.global().async(group: Self.drains) { self.drain() }
        }
    }

    /// Whether `PIPE_BUF` bytes can be written, or fail, without waiting.
    private static var hasRoom: Bool {
        var wanted = pollfd(fd: STDERR_FILENO, events: Int16(POLLOUT), revents: 0)
        return poll(&wanted, 1, 0) > 0
    }

    private func drain() {
        while true {
            let taken = backlog.withLock { exchange(&$0, with: Backlog(isDraining: !$0.bytes.isEmpty)) }
            guard !taken.bytes.isEmpty else { return }
            if taken.droppedLineCount > 0 { report(taken.droppedLineCount, self) }
            Output.standardErrorPiece(taken.bytes[...])
        }
    }
}
