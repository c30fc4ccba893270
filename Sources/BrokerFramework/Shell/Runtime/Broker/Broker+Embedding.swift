import BrokerNetwork
import BrokerPrimitives
import NIOCore

/// The inside of a broker, for those who run it in their own process.
extension Broker {
    /// What is in the cluster.
    package var metadata: MetadataCache { parts.data.metadata }
    /// The partitions that this broker leads.
    package var partitions: ReplicaManager { parts.data.partitions }
    /// Decides changes of the metadata.
    package var controller: ControllerDriver { parts.controller }

    /// Cleans now as the topics' policies say, and lets go of producers' state that expired.
    package func applyRetention() async {
        parts.threads.workers.run { [parts] in parts.periodicTasks.clean() }
        await parts.threads.workers.idle()
    }

    /// Returns once everything that the broker has begun is done, but for what waits for time or for a client.
    package func settle() async {
        let loops = parts.threads.loops
        while true {
            let begun = begunCount
            // Work goes from a loop to the controller's and back before it comes to rest, and to the workers between.
            await Self.pass(through: loops)
            for threads in workThreads { await threads.idle() }
            await Self.pass(through: loops)
            if begunCount == begun { return }
        }
    }

    private var workThreads: [any WorkThreads] {
        let others: [any WorkThreads] = [parts.threads.workers] + parts.containment.allThreads
        return others + parts.threads.pools
    }

    /// How much work was ever handed to threads.
    private var begunCount: Int { workThreads.reduce(0) { $0 + $1.begunCount } }

    /// Returns once each loop has done what it had to do, three times over.
    private static func pass(through loops: [any EventLoop]) async {
        // One loop alone need not be waited for each time.
        let rounds = loops.count == 1 ? [3] : [1, 1, 1]
        for round in rounds {
            let passed = loops.map { loop in
                let promise = loop.makePromise(of: Void.self)
                pass(through: loop, times: round, promise)
                return promise.futureResult
            }
            for future in passed { try? await future.get() }
        }
    }

    private static func pass(through loop: any EventLoop, times: Int, _ promise: EventLoopPromise<Void>) {
        loop.execute { times > 1 ? pass(through: loop, times: times - 1, promise) : promise.succeed() }
    }

    /// Closes the listening sockets; connections stay.
    package func stopAccepting() async { await parts.clients.server.stopAccepting() }

    /// Listens again where it did.
    package func resumeAccepting() async throws {
        for listener in listeners {
            _ = try await parts.clients.server.listen(name: listener.name, host: listener.host, port: listener.port)
        }
    }

    /// Closes every connection at once.
    package func disconnectAll() async { await parts.clients.server.disconnectAll() }
}
