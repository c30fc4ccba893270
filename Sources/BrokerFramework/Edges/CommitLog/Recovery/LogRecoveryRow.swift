package import BrokerModel

/// What opening a partition's log may find, and what it does about it; in this order.
///
/// The rule behind the rows: a sound batch that may have been acknowledged is never given up. Damage below the recovery
/// point is reported and kept; what was not flushed and is broken is cut out. Offsets may be missing between segments and
/// between batches: rewriting leaves such holes, whatever the policy.
package enum LogRecoveryRow: Character, Sendable, CaseIterable, Hashable {
    /// The partition has no directory, or no segment → it is empty and begins at its checkpointed log start; no I/O
    /// if that was known. But a directory without segments that had flushed records is missing them → the log does not open.
    case nothingStored = "A"
    /// `.deleted`, `.cleaned` or `.tmp` files: work that was over, or never finished → removed.
    case leftovers = "B"
    /// `.swap` files, some `.cleaned` file having an offset at or below theirs, and what they replace still there: a
    /// replacement that was not complete → removed.
    case unfinishedSwap = "C"
    /// Other `.swap` files: a replacement that was decided → the segments they cover are removed, they get their
    /// names.
    case finishedSwap = "D"
    /// An index without its log → removed.
    case orphanIndex = "E"
    /// Clean, and the last segment's indexes are missing or cannot be right → rebuilt. Those of other segments are
    /// looked at when they are needed, by the same rule. A last segment that does not end as the stop left it is read again, too.
    case wrongIndex = "F"
    /// Not clean: segments that end above the recovery point → every batch read, checksum checked, everything that
    /// follows from batches rebuilt.
    case uncleanSegment = "G"
    /// A broken batch lies at or above the recovery point, and nothing sound behind it → the segment is cut there. Later
    /// ones stay: what they hold was acknowledged, too. What looks like batches in the part that is cut is kept as `.stray`.
    case brokenTail = "H"
    /// The same, and sound ones follow → they get a segment of their own before the cut.
    case rescued = "R"
    /// The same, and what is broken was never written → the sound ones are set aside as `.stray` where none was acknowledged (the last
    /// segment of the metadata, or with `flush.messages=1`), and where no header leads to them: they may be part of a record.
    case setAside = "S"
    /// Something stands behind the batch that ends where the next segment begins: left by a write that failed → cut, and
    /// passed over where the segment is not read.
    case remains = "Q"
    /// A broken batch lies below the recovery point, and sound ones follow → nothing is removed; reads of what it
    /// held fail, the rest is served.
    case damage = "I"
    /// A broken batch lies below the recovery point, and nothing sound follows → nothing is removed; the segment is
    /// sealed as it is and the log goes on at the recovery point.
    case damageToTheEnd = "J"
    /// The log ends below its checkpointed start → all segments are set aside as `.stray`, it is empty at its start.
    case endsBelowStart = "K"
    /// `leader-epoch-checkpoint` is missing or cannot be read though there are records → rebuilt from all batches.
    case lostEpochs = "L"
    /// A producer snapshot is damaged, or lies beyond the log's end → removed; an older one is used.
    case badSnapshot = "M"
    /// Clean, with records but no producer snapshot at all: written by a broker that kept none → no producer is
    /// known, and nothing is read unless indexes are made anew.
    case noSnapshot = "N"
    /// A segment begins with a sound message in a format before v2 → the log does not open, nothing is changed.
    case oldFormat = "O"
    /// `partition.metadata` cannot be read → the topic id is unknown; whether the directory is a stray is the
    /// caller's to decide.
    case badMetadata = "P"
}

/// What opening a log found and did.
package struct LogRecoveryReport: Hashable, Sendable {
    package var rows: Set<LogRecoveryRow> = []
    /// The bytes of segments that were read.
    package var bytesRead: Int64 = 0
    /// The bytes of unflushed tail that were cut.
    package var bytesCut: Int64 = 0
    /// Whether there was no `partition.metadata` at all.
    package var lacksTopicID = false
    /// Whether an earlier start has left a note that the log is to be copied anew.
    package var wasOutdated = false
    package var damage: [DamagedRange] = []
    /// Where something may be missing, or wrong, that has other records behind it.
    package var firstGap: Offset?
}
