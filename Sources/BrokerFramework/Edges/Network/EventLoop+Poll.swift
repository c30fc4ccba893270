import BrokerCLibrary
import NIOCore
import NIOPosix

extension EventLoop {
    /// Calls `work` when the loop has looked at its sockets.
    ///
    /// No timer proves that: the loop runs whatever falls due while it has tasks. Of the end of a pipe it hears only by looking.
    ///
    /// - Parameter limit: when it is called all the same. A process that was started just then has the pipe's other end, too.
    func afterPoll(within limit: TimeAmount = .seconds(5), _ work: @escaping @Sendable () -> Void) {
        var ends: [Int32] = [-1, -1]
        guard let bootstrap = NIOPipeBootstrap(validatingGroup: self), pipe(&ends) == 0 else {
            scheduleTask(in: .microseconds(100), work)
            return
        }
        closeDescriptor(ends[1])
        bootstrap.takingOwnershipOfDescriptor(input: ends[0]).whenComplete { [self] result in
            guard let channel = try? result.get() else {
                scheduleTask(in: .microseconds(100), work)
                return
            }
            let patience = scheduleTask(in: limit) { channel.close(promise: nil) }
            channel.closeFuture.whenComplete { _ in
                patience.cancel()
                work()
            }
        }
    }
}

/// An event loop has a `close` of its own.
private func closeDescriptor(_ descriptor: Int32) { close(descriptor) }
