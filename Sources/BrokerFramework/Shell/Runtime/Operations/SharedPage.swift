import BrokerMetrics
import BrokerWorld
import NIOCore
import NIOPosix
import Synchronization

/// Makes the metrics page on a thread where it holds up no question about health, once for all who wait for it.
final class SharedPage: Sendable {
    private let waiting = Mutex<[(format: MetricsPage.Format, promise: EventLoopPromise<ByteBuffer>)]>([])
    private let turns = TurnsByName()
    private let operations: Operations

    init(_ operations: Operations) { self.operations = operations }

    /// The page as of now or later.
    func make(_ format: MetricsPage.Format, on eventLoop: any EventLoop) -> EventLoopFuture<ByteBuffer> {
        let promise = eventLoop.makePromise(of: ByteBuffer.self)
        waiting.withLock { $0.append((format, promise)) }
        turns.run("", mostWaiting: 1, on: { work in NIOThreadPool.singleton.submit { _ in work() } }, makeForAll)
        return promise.futureResult
    }

    private func makeForAll() {
        let waiting = waiting.withLock { exchange(&$0, with: []) }
        guard !waiting.isEmpty else { return }
        let page = operations.scrape()
        for (format, all) in Dictionary(grouping: waiting, by: \.format) {
            let bytes = ByteBuffer(bytes: page.text(format))
            for one in all { one.promise.succeed(bytes) }
        }
    }
}
