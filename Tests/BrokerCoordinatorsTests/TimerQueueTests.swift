import BrokerCoordinators
import BrokerPrimitives
import BrokerTestKit
import Testing

@Suite("Timers by their key")
struct TimerQueueTests {
    @Test("A timer is due at its time, once, and not before")
    func dueOnce() {
        var timers = TimerQueue<String>()
        timers.set("a", at: 10)
        #expect(timers.popDue(9) == nil)
        #expect(timers.popDue(10) == "a")
        #expect(timers.popDue(11) == nil)
        #expect(timers.nextDeadline == nil)
    }

    @Test("A timer that is put off is not due at the old time")
    func putOff() {
        var timers = TimerQueue<String>()
        timers.set("a", at: 10)
        timers.set("a", at: 20)
        #expect(timers.popDue(15) == nil)
        #expect(timers.popDue(20) == "a")
    }

    @Test("A timer waits for what had come when it was first found due, and for nothing later")
    func held() {
        var timers = TimerQueue<String>()
        timers.set("a", at: 10)
        #expect(timers.popDue(15, unless: { $1 == 15 }) == nil)
        #expect(timers.nextDeadline == 115)
        #expect(timers.popDue(120, unless: { $1 == 15 }) == nil)
        #expect(timers.popDue(220, unless: { $1 > 15 }) == "a")
    }

    @Test("Any run of settings, cancellations and times behaves as a plain table of deadlines does", arguments: 1...20)
    func model(seed: UInt64) {
        var random = SeededChance(seed: seed)
        var timers = TimerQueue<Int>()
        var table: [Int: Int64] = [:]
        var now: Int64 = 0
        for _ in 0..<2_000 {
            let key = Int.random(in: 0..<20, using: &random)
            switch Int.random(in: 0..<4, using: &random) {
            case 0, 1:
                let deadline = now + Int64.random(in: 1...50, using: &random)
                timers.set(key, at: deadline)
                table[key] = deadline
            case 2:
                timers.cancel(key)
                table[key] = nil
            default:
                now += Int64.random(in: 0...20, using: &random)
                var due: Set<Int> = []
                while let key = timers.popDue(now) { due.insert(key) }
                let expected = Set(table.filter { $0.value <= now }.keys)
                #expect(due == expected)
                for key in expected { table[key] = nil }
            }
            #expect(timers.count == table.count)
            if let earliest = table.values.min() {
                #expect((timers.nextDeadline ?? .max) <= earliest, "Somebody would be woken too late.")
            }
        }
    }

    @Test func `what was cancelled is not kept until its time`() {
        var timers = TimerQueue<Int>()
        for key in 0..<1000 { timers.set(key, at: Int64(1000 + key)) }
        for key in 0..<999 { timers.cancel(key) }
        #expect(timers.nextDeadline ?? 0 > 1980, "but for a few")
        #expect(timers.popDue(1998) == nil && timers.popDue(1999) == 999 && timers.popDue(5000) == nil)
    }

    private final class Name: Hashable, Sendable {
        static func == (left: Name, right: Name) -> Bool { left === right }
        func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
    }

    @Test func `nothing keeps the key of a timer that is cancelled among others`() {
        var (timers, name) = (TimerQueue<Name>(), Name())
        for _ in 0..<10 { timers.set(Name(), at: 1) }
        for deadline: Int64 in [9, 5] { timers.set(name, at: deadline) }
        timers.cancel(name)
        let isFree = isKnownUniquelyReferenced(&name)
        #expect(isFree && timers.count == 10)
    }
}
