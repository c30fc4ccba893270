package import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire
package import NIOCore
package import Synchronization

/// What is done with the requests of connections.
package protocol FrameHandler: AnyObject, Sendable {
    /// Called on the connection's event loop for each frame, in order. The frame is without its length.
    ///
    /// Must not block. The reply must be ended in exactly one of its ways, at any time and on any thread; the next frame
    /// may be handed in before that, unless the reply holds it back.
    func received(_ frame: ByteBuffer, from peer: Peer, reply: Reply)

    /// Whether a request of this API is handed in only when all before it are answered.
    func waitsForEarlier(_ key: Int16) -> Bool

    /// Whether a frame of a client that has left still has to be carried out: with acks 0 nobody waits for answers.
    func hasEffect(_ frame: ByteBuffer) -> Bool

    /// Whether requests of this API stay as they came. Others may become arrays of small things, and wait so.
    func hasRecords(_ key: Int16) -> Bool

    /// Whether requests that are in hand may be waiting for one of this API from this peer.
    func isAwaited(_ key: Int16, from peer: Peer) -> Bool

    /// The connection has gone: no answer reaches the client, but what it had sent before may still come. Called on its
    /// event loop.
    func disconnected(_ peer: Peer)
}

/// The two ends of a connection that is served.
package final class Peer: Sendable {
    /// Unique in the process.
    package let id: UInt64
    /// The name of the listener that accepted it.
    package let listener: String
    /// The client's address, without the port.
    package let host: String
    /// Who it is: `User:alice`.
    package let principal: String
    /// Whose share it takes: `PrincipalName.owner`.
    package let owner: String
    /// Whether it has proved that itself, and not by a delegation token: only then it may have such tokens made (KIP-48).
    package let hasProof: Bool
    /// Whether it has yet to log in, and may only ask for the versions.
    package let isGuest: Bool
    /// When its login is over, in monotonic milliseconds; `.max` for never.
    package let loginEnd: Atomic<Int64>
    /// The address and port by which the client reached this process.
    package let localHost: String
    package let localPort: Int
    /// What it says it is made with: some have to be told things in their own way.
    package let library = Atomic(Library.other)
    package enum Library: UInt8, AtomicRepresentable { case other, librdkafka, java, kafkaPython, franzGo }
    package var isLibrdkafka: Bool { library.load(ordering: .relaxed) == .librdkafka }
    /// What comes behind batches that it was refused lately: hashes of producer, partition and sequence number.
    package let refusals = Mutex(RecentHashes(capacity: 1000))
    /// For how many more requests those are kept; 0 if there are none.
    package let refusalLifetime = Atomic<Int>(0)
    /// The hash of the partition for which its last fetch without a session had no room; 0 if there was none.
    package let passedOver = Atomic<Int>(0)
    /// Whether the connection is gone, for other threads than its own.
    package let hasLeft = Atomic<Bool>(false)

    /// How many bytes its next answer should have in memory at most: the more others have yet to take, the fewer.
    package var answerByteCount: Int { UntakenAnswers.share(of: untaken) }
    private let untaken: InFlightBudget

    /// Room for an answer on its way to the event loop, for as long as it is held: other threads make them faster than they are sent.
    /// Nil if there is none, and its owner has a share already.
    package func room(for byteCount: Int) -> (any Sendable)? {
        guard byteCount > UntakenAnswers.small else { return () }
        guard untaken.mayLendToAnybody || untaken.mayLend(to: owner) else { return nil }
        return InFlightBudget.Credit(byteCount, of: owner, in: untaken)
    }

    init(
        id: UInt64, principal: String, _ facts: AuthenticationContext, untaken: InFlightBudget, loginEnd: Int64? = nil,
        isGuest: Bool = false
    ) {
        (self.id, self.isGuest, self.untaken) = (id, isGuest, untaken)
        self.principal = principal
        self.loginEnd = Atomic(loginEnd ?? .max)
        hasProof = facts.login.map { !$0.isDelegated } ?? (facts.certificate != nil)
        listener = facts.listener
        host = facts.host
        owner = PrincipalName.owner(principal, at: host)
        localHost = facts.localHost
        localPort = facts.localPort
    }
}

/// The place of one answer in a connection's order of answers.
package struct Reply: Sendable {
    private let connection: NIOLoopBound<ConnectionHandler>
    private let number: UInt64
    /// When the last bytes of the request were read, in nanoseconds on the clock of the server's timers.
    package let receivedAt: Int64

    init(connection: NIOLoopBound<ConnectionHandler>, number: UInt64, receivedAt: Int64) {
        self.connection = connection
        self.number = number
        self.receivedAt = receivedAt
    }

    /// The event loop of the connection.
    package var eventLoop: any EventLoop { connection.eventLoop }

    /// Sends the answer as soon as those before it are sent.
    ///
    /// - Parameter pause: for how many milliseconds the connection takes no more requests, from now (KIP-219).
    package func send(_ frame: OutboundFrame, pausing pause: Int64 = 0) { complete(.send(frame), pause) }

    /// The same for a frame that has just been written: if its turn has come, a short one needs no buffer of its own.
    package func send(_ frame: borrowing WireWriter, regions: [StorageRegion], to peer: Peer, pausing pause: Int64) {
        if frame.splices.isEmpty, connection.eventLoop.inEventLoop,
            connection.value.completed(number, with: frame.written, pausing: pause)
        {
            return
        }
        let whole = OutboundFrame(frame.copy(), splices: frame.splices, regions: regions)
        if connection.eventLoop.inEventLoop {
            return connection.value.completed(number, with: .send(whole), pausing: pause)
        }
        guard whole.memoryByteCount > UntakenAnswers.small else { return send(whole, pausing: pause) }
        guard let room = peer.room(for: whole.memoryByteCount) else { return close() }
        // It may have to be encrypted, and thousands may come together.
        runUnlessCrowded { withExtendedLifetime(room) { send(whole, pausing: pause) } }
    }

    /// The request wants no answer. `pause` is as in `send`.
    package func sendNothing(pausing pause: Int64 = 0) { complete(.nothing, pause) }

    /// Closes the connection once the answers before this one are sent.
    package func close() { complete(.close, 0) }

    /// Whether the client can still be answered. On the connection's event loop.
    package var isWanted: Bool { !connection.value.isClosing }

    /// Whether the system knows that the client has left. On the connection's event loop.
    package var isHungUp: Bool { connection.value.context.map { PlainSocket($0.channel)?.isHungUp == true } ?? true }

    /// Calls `work` on the connection's event loop when it has looked after its other connections. On the event loop.
    package func takeTurn(_ work: @escaping @Sendable () -> Void) { connection.value.takeTurn(work) }

    /// The same if many have had the event loop in a row, and otherwise at once. From any thread.
    package func runUnlessCrowded(_ work: @escaping @Sendable () -> Void) {
        guard connection.eventLoop.inEventLoop else { return connection.eventLoop.execute { runUnlessCrowded(work) } }
        connection.value.runUnlessCrowded(work)
    }

    /// Holds back the connection's next frame until this one is answered. On the connection's event loop.
    package func holdNext() { connection.value.hold(until: number) }

    /// Hands in the next frame after all, though this one is not answered.
    package func letNext() { connection.eventLoop.execute { connection.value.endHold(for: number) } }

    /// Says how much memory the request takes from now on; 0 for good if nothing of its frame is kept. From any thread.
    package func count(as byteCount: Int) {
        guard connection.eventLoop.inEventLoop else { return connection.eventLoop.execute { count(as: byteCount) } }
        connection.value.count(number, as: byteCount)
    }

    private func complete(_ outcome: ReplyOutcome, _ pause: Int64) {
        if connection.eventLoop.inEventLoop {
            connection.value.completed(number, with: outcome, pausing: pause)
        } else {
            connection.eventLoop.execute { connection.value.completed(number, with: outcome, pausing: pause) }
        }
    }
}

/// What became of a request.
enum ReplyOutcome: Sendable {
    case send(OutboundFrame)
    /// The connection is closed when it is sent.
    case sendLast(OutboundFrame)
    case nothing
    case close

    var memoryByteCount: Int { if case .send(let frame) = self { frame.memoryByteCount } else { 0 } }
}
