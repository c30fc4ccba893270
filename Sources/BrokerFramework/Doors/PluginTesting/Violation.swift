/// A promise of a plug-in's kind that a plug-in breaks, and how that was seen.
///
/// An exam returns all that it finds, so that it needs no test framework; one line in a test is enough:
///
/// ```swift
/// @Test func `conforms`() { #expect(PartitionerExam { VIPRouter(.init()) }.violations == []) }
/// ```
public struct Violation: Hashable, Sendable, CustomStringConvertible {
    /// The promise, as a sentence.
    public var promise: String
    /// What happened instead.
    public var observation: String

    public init(_ promise: String, _ observation: String) {
        self.promise = promise
        self.observation = observation
    }

    public var description: String { "\(promise): \(observation)" }
}

/// Gathers violations, each promise once: the first way in which it is broken says enough.
struct Findings {
    private(set) var violations: [Violation] = []

    /// What an exam finds. An error that it throws breaks `promise`.
    static func of(throwing promise: String = "an instance can be made", _ examine: (inout Findings) throws -> Void)
        -> [Violation]
    {
        var findings = Findings()
        do { try examine(&findings) } catch { findings.expect(promise, false, "\(error)") }
        return findings.violations
    }

    mutating func expect(_ promise: String, _ holds: Bool, _ observation: @autoclosure () -> String) {
        ExamTranscript.current?.note(promise)
        guard !holds, !violations.contains(where: { $0.promise == promise }) else { return }
        violations.append(Violation(promise, observation()))
    }

    /// Whether calls for single records are quick enough for batches of thousands, of which each may take 100 ms. Where not, the
    /// rest of an exam would take for ever.
    mutating func expectQuick(_ call: () -> Void) -> Bool {
        let clock = ContinuousClock()
        // What else runs on the machine can only slow a call down.
        let quickest = (0..<5).map { _ in clock.measure(call) }.min() ?? .zero
        let isQuick = quickest < .milliseconds(10)
        expect("a record takes microseconds, not milliseconds", isQuick, "the quickest of five calls took \(quickest)")
        return isQuick
    }
}
