import BrokerCLibrary
import Synchronization

/// Standard error as a broker's log. A reader that is slow is waited for, or whoever can make many lines could hide one of the audit.
/// One that hangs is not, or it would stop the node: lines are dropped until it reads again.
///
/// Safe on any thread.
final class LogStream: TextOutputStream, Sendable {
    private struct State {
        /// Of the line at which the reader has stopped.
        var rest: ArraySlice<UInt8> = []
        var droppedLineCount = 0
    }

    private let state = Mutex(State())
    private let report: @Sendable (_ droppedLineCount: Int, LogStream) -> Void

    /// - Parameter report: called when the reader is back, if lines were dropped.
    init(report: @escaping @Sendable (_ droppedLineCount: Int, LogStream) -> Void) { self.report = report }

    /// - Parameter line: is whole, with its line feed.
    func write(_ line: String) {
        let droppedLineCount = state.withLock { state in
            guard Self.write(&state.rest, waitingMilliseconds: 0) else {
                state.droppedLineCount += 1
                return 0
            }
            state.rest = Array(line.utf8)[...]
            return Self.write(&state.rest, waitingMilliseconds: 1000) ? exchange(&state.droppedLineCount, with: 0) : 0
        }
        if droppedLineCount > 0 { report(droppedLineCount, self) }
    }

    /// Answers whether nothing is left. A pipe that has room at all takes `PIPE_BUF` bytes without waiting.
    private static func write(_ rest: inout ArraySlice<UInt8>, waitingMilliseconds: Int32) -> Bool {
        var wanted = pollfd(fd: STDERR_FILENO, events: Int16(POLLOUT), revents: 0)
        while !rest.isEmpty, poll(&wanted, 1, waitingMilliseconds) != 0 {
            Output.standardErrorPiece(rest.prefix(Int(PIPE_BUF)))
            rest = rest.dropFirst(Int(PIPE_BUF))
        }
        return rest.isEmpty
    }
}
