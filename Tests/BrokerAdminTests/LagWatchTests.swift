import BrokerModel
import Testing

@testable import BrokerAdmin
@testable import BrokerClient

struct LagWatchTests {
    /// Watches a group that reads `read` records a second of the `written` that come, and commits every `interval` milliseconds.
    private func verdict(read: Int64, written: Int64, interval: Int64, backlog: Int64 = 10_000) -> LagWatch.Verdict? {
        var watch = LagWatch()
        for now in stride(from: Int64(1_300), through: 60_000, by: 250) {
            let end = backlog + written * now / 1000
            let committed = min(end, read * (now / interval * interval) / 1000)
            let lag = PartitionLag(committed: CommittedOffset(committed), startOffset: 0, endOffset: end)
            if let verdict = watch.look([lag], memberCount: 1, at: now) { return verdict }
        }
        return nil
    }

    @Test(arguments: [100, 1_000, 5_000] as [Int64])
    func `a group's pace is judged by its commits, however far apart they are`(interval: Int64) throws {
        guard case .advancing(let left?) = verdict(read: 2_000, written: 1_000, interval: interval) else {
            Issue.record("it reads more than comes")
            return
        }
        #expect((0...10).contains(left))
        #expect(verdict(read: 1_000, written: 1_000, interval: interval) == .advancing(secondsLeft: nil))
        guard case .behind(let pace) = verdict(read: 500, written: 1_000, interval: interval) else {
            Issue.record("it reads less than comes")
            return
        }
        #expect((400...600).contains(pace))
        #expect(verdict(read: 0, written: 1_000, interval: interval) == .stalled)
        #expect(verdict(read: 0, written: 0, interval: interval) == .stalled)
    }

    @Test func `what needs no watching is told at once`() {
        var watch = LagWatch()
        let done = PartitionLag(committed: CommittedOffset(7), startOffset: 0, endOffset: 7)
        let open = PartitionLag(committed: nil, startOffset: 3, endOffset: 7)
        #expect(watch.look([done], memberCount: 0, at: 0) == .caughtUp)
        #expect(watch.look([done, open], memberCount: 0, at: 0) == .unread)
        let leaderless = PartitionLag(committed: CommittedOffset(1), startOffset: nil, endOffset: nil)
        #expect(watch.look([done, leaderless], memberCount: 0, at: 0) == .unknown)
        #expect(watch.look([done, open], memberCount: 1, at: 0) == nil)
    }

    @Test func `offsets beyond the end do not tell what was read`() {
        var watch = LagWatch()
        let beyond = PartitionLag(committed: CommittedOffset(Int64.max), startOffset: 0, endOffset: 7)
        #expect(watch.look([beyond, beyond], memberCount: 1, at: 0) == .unknown)
    }
}
