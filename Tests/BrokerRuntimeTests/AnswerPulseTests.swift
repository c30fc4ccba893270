import Testing

@testable import BrokerRuntime

struct AnswerPulseTests {
    @Test(arguments: [(1000, 1000), (9000, 1500), (54_000, 9000)] as [(Int64, Int64)])
    func `a silent node is missed after a sixth of its session, but not before 1500 ms unless that is over`(
        session: Int64, missed: Int64
    ) {
        var pulse = AnswerPulse()
        let alarms = stride(from: 0, to: Int64(60_000), by: 500).filter {
            pulse.beat(at: $0, longestSilence: session) == .silent
        }
        #expect(alarms == [missed])
    }

    @Test func `the time in which the asking process stood still is not held against the other`() {
        var pulse = AnswerPulse()
        #expect([0, 20_000].map { pulse.beat(at: $0, longestSilence: 9000) } == [.ask, .wait])
    }

    @Test func `nor is that time taken for how long answers usually take`() {
        var pulse = AnswerPulse()
        _ = pulse.beat(at: 0, longestSilence: 9000)
        pulse.answered(at: 20_000)
        #expect(
            stride(from: 20_000, through: 24_000, by: 500).contains {
                pulse.beat(at: $0, longestSilence: 9000) == .silent
            })
    }

    @Test func `a question is overdue before a long session lets its node be missed`() {
        var pulse = AnswerPulse()
        for now in stride(from: Int64(0), to: 8000, by: 500) {
            #expect(pulse.beat(at: now, longestSilence: 54_000) != .silent)
        }
        #expect(pulse.isOverdue)
    }

    @Test(arguments: [(5000, 6500), (.max, 10_500)] as [(Int64, Int64)])
    func `a node that is heard elsewhere is excused for so long, but for one session at most`(
        until: Int64, missed: Int64
    ) {
        var pulse = AnswerPulse()
        let alarms = stride(from: 0, to: Int64(60_000), by: 500).filter {
            if $0 <= until { _ = pulse.heard(at: $0, longestSilence: 9000) }
            return pulse.beat(at: $0, longestSilence: 9000) == .silent
        }
        #expect(alarms == [missed])
    }
}
