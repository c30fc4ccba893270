internal import Synchronization

/// How a controller stands, told by its thread to all others.
package final class ControllerStatus: Sendable {
    package enum Standing: UInt8, AtomicRepresentable, Sendable {
        /// Another node decides, or none.
        case inactive
        case active
        /// The metadata log cannot be written or read; nothing is decided any more.
        case failed
        case stopped
    }

    private let value = Atomic<Standing>(.inactive)
    /// Who leads the quorum, as far as this node knows; −1 if nobody.
    let leader = Atomic<Int32>(-1)
    /// Whether a quorum may be at work of which this node hears nothing.
    let isCutOff = Atomic(true)
    /// Whether it hears the leader, and has all that it last told to be committed.
    let isInformed = Atomic(false)
    /// Whether other voters went on when this node failed.
    let hasSurvivors = Atomic(false)
    let kraftVersion = Atomic<Int16>(0)
    /// How often a leader was elected that may lack records.
    let uncleanElectionCount = Atomic<Int>(0)

    package var standing: Standing { value.load(ordering: .relaxed) }

    /// A failure stays until the end.
    func set(_ standing: Standing) {
        if standing != .stopped, self.standing == .failed { return }
        value.store(standing, ordering: .relaxed)
    }
}
