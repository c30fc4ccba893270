import BrokerMetrics
import NIOCore
import NIOPosix
import Synchronization

/// Makes the metrics page on a thread where it holds up no question about health, once for all who wait for it.
final class SharedPage: Sendable {
    private struct State {
        var waiting: [(format: MetricsPage.Format, promise: EventLoopPromise<ByteBuffer>)] = []
        var isMaking = false
    }

    private let state = Mutex(State())
    private let operations: Operations

    init(_ operations: Operations) { self.operations = operations }

    /// The page as of now or later.
    func make(_ format: MetricsPage.Format, on eventLoop: any EventLoop) -> EventLoopFuture<ByteBuffer> {
        let promise = eventLoop.makePromise(of: ByteBuffer.self)
        let isFirst = state.withLock { state in
            state.waiting.append((format, promise))
            return !exchange(&state.isMaking, with: true)
        }
        if isFirst { NIOThreadPool.singleton.submit { _ in self.makeAll() } }
        return promise.futureResult
    }

    private func makeAll() {
        while true {
            let waiting = state.withLock { state in
                state.isMaking = !state.waiting.isEmpty
                return exchange(&state.waiting, with: [])
            }
            guard !waiting.isEmpty else { return }
            let page = operations.scrape()
            for (format, all) in Dictionary(grouping: waiting, by: \.format) {
                let bytes = ByteBuffer(bytes: page.text(format))
                for one in all { one.promise.succeed(bytes) }
            }
        }
    }
}
