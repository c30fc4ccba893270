internal import Synchronization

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

/// Gathers the violations of the exam that this task sits, each promise once: the first way in which it is broken says enough.
final class Findings: Sendable {
    @TaskLocal static var current: Findings?
    fileprivate let violations = Mutex<[Violation]>([])

    /// What an exam finds. An error that it throws breaks `promise`.
    static func of(throwing promise: String = "an instance can be made", _ examine: () throws -> Void) -> [Violation] {
        let findings = Findings()
        $current.withValue(findings) { do { try examine() } catch { expect(promise, false, "\(error)") } }
        return findings.violations.withLock { $0 }
    }

    /// The same for one that has to wait.
    static func of(_ examine: () async -> Void) async -> [Violation] {
        let findings = Findings()
        await $current.withValue(findings, operation: examine)
        return findings.violations.withLock { $0 }
    }
}

/// Holds the plug-in under exam to a promise.
func expect(_ promise: String, _ holds: Bool, _ observation: @autoclosure () -> String = "it is not so") {
    ExamTranscript.current?.note(promise)
    guard !holds else { return }
    let violation = Violation(promise, observation())
    Findings.current?.violations.withLock { if !$0.contains(where: { $0.promise == promise }) { $0.append(violation) } }
}

/// Whether calls for single records are quick enough for batches of thousands, of which each may take 100 ms. Where not, the
/// rest of an exam would take for ever.
func expectQuick(_ call: () -> Void) -> Bool {
    // What else runs on the machine can only slow a call down.
    let quickest = (0..<5).map { _ in ContinuousClock().measure(call) }.min() ?? .zero
    let isQuick = quickest < .milliseconds(10)
    expect("a record takes microseconds, not milliseconds", isQuick, "the quickest of five calls took \(quickest)")
    return isQuick
}
