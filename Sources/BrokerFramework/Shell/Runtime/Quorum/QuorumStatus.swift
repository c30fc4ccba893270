package import BrokerConsensus
package import BrokerModel

/// How the metadata quorum stands, as this node knows it.
package struct QuorumStatus: Sendable {
    package var description: QuorumDescription
    /// The voters and where they are found.
    package var voters: VoterSet
    var areVotersCommitted: Bool
    /// 0 where the configuration names them.
    package var kraftVersion: Int16
    /// When it was asked, on both clocks.
    package var monotonicMilliseconds: Int64
    package var wallTime: Timestamp

    /// A time of the description in milliseconds since 1970; −1 for never.
    package func wallTime(_ monotonic: Int64?) -> Timestamp {
        monotonic.map { wallTime - (monotonicMilliseconds - $0) } ?? -1
    }
}
