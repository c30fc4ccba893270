import BrokerTestKit

/// One thing that happens in the life of a broker's directory.
///
/// Steps name slots, not topics, and what they ask for is a share, not an offset: a life stays one when steps are taken out.
enum LifeStep: Hashable, Sendable {
    static let slotCount = 3

    /// How a broker ends, and the next begins.
    enum Ending: Hashable, Sendable {
        /// In order.
        case stop
        /// The process dies; what it has written is there.
        case kill
        /// The machine dies; of what was not synchronized, some is there.
        case powerCut
    }

    /// What a client sends.
    struct Records: Hashable, Sendable {
        var partition = 0
        /// Nil for none.
        var key: Int? = 1
        var count = 1
        /// Whether the last one deletes the key.
        var isTombstone = false
        /// In milliseconds.
        var age: Int64 = 0
        var isIdempotent = false
        /// Whether there is but one, and three like it fill a segment.
        var isLarge = false
    }

    case createTopic(Int, partitions: Int, configs: [String: String])
    case deleteTopic(Int)
    case configure(Int, String, String)
    case addPartition(Int)
    case produce(Int, Records)
    /// To the topic that has them placed by this partitioner.
    case route(String, Records)
    /// Deletes so many percent of what is there.
    case deleteRecords(Int, partition: Int, percent: Int)
    case commitOffset(Int, partition: Int)
    case pass(seconds: Int)
    /// The process is suspended for 11 s when the clock has been looked at so often.
    case suspend(afterLooks: Int)
    case beginFault(CrashStorage.Fault)
    case endFault
    /// What is injected into the next start, if it is not nil, lasts until that has failed or succeeded.
    case end(Ending, startFault: CrashStorage.Fault?)
    /// Ends in order, and tries to start with the metadata of the time before that.
    case restoreMetadata
    case verify
}
