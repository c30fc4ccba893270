import BrokerModel
import BrokerPluginAPI

/// A cleanup policy of somebody's own: every fifth record goes soon.
struct DropFifths: RecordCleanupPolicy, Plugin {
    static let name = "drop-fifths"
    static let summary = "Drops every fifth record that was sent."
    static let milliseconds: Int64 = 3_000

    init(_: NoConfiguration) {}

    var longestSegment: Duration? { .milliseconds(Self.milliseconds) }

    func plan(for log: CleanupLog) -> CleanupPlan {
        let due = log.segments.drop { $0.nextOffset <= log.firstUncleanedOffset }
            .prefix { log.now - $0.largestTimestamp >= Self.milliseconds }
        guard let first = due.first, let last = due.last else { return .nothing }
        return CleanupPlan(rewrite: first.baseOffset..<last.nextOffset)
    }

    func makeFilter(for log: CleanupLog) -> any RecordFilter { Filter() }

    private struct Filter: RecordFilter {
        mutating func observe(_ record: Record) -> Bool { true }

        mutating func keeps(_ record: Record) -> Bool {
            var number = record.headers.first?.value
            return number?.readInteger(as: Int.self).map { !DropFifths.drops($0) } ?? true
        }
    }

    static func drops(_ number: Int) -> Bool { number % 5 == 0 }
}
