public import BrokerPluginAPI
internal import NIOCore

/// Whether what a storage backend has secured is there after a crash, wherever the crash comes.
///
/// The exam leads the life of a log directory on the backend: it appends, flushes, cuts, replaces whole files, renames and
/// removes. It does so once for each call that changes or secures something, lets that call be the last, opens the place
/// anew, and looks whether everything is there that was secured and nothing that was durably removed.
///
/// ```swift
/// #expect(
///     StorageCrashExam {
///         let path = try makeEmptyDirectory()
///         return .init(try MyStorage(.init()).open(path)) { _ in try MyStorage(.init()).open(path) }
///     }.violations == [])
/// ```
public struct StorageCrashExam {
    /// An empty place and what becomes of it.
    public struct Stage {
        let storage: any StorageBackend
        let reopen: (UInt64) throws -> any StorageBackend

        /// - Parameters:
        ///   - storage: a backend on an empty place of its own.
        ///   - reopen: opens the place as another process would find it, though the first backend was never told to end.
        ///     Who can simulate a power cut loses by chance what was not secured, the same for the same number.
        public init(_ storage: any StorageBackend, reopen: @escaping (_ seed: UInt64) throws -> any StorageBackend) {
            self.storage = storage
            self.reopen = reopen
        }
    }

    private let seeds: Range<UInt64>
    private let make: () throws -> Stage

    /// - Parameters:
    ///   - seedCount: how many outcomes to look at for each crash; 1 is enough where `reopen` leaves nothing to chance.
    ///   - make: makes a stage; called some hundred times.
    public init(seedCount: Int = 1, _ make: @escaping () throws -> Stage) {
        seeds = 0..<UInt64(max(1, seedCount))
        self.make = make
    }

    /// What is broken; empty if it passes. The same in every run.
    public var violations: [Violation] {
        Findings.of(throwing: "an empty place can be opened") {
            var life = StorageLife(try make().storage, callLimit: .max)
            do throws(StorageError) { try life.run() } catch {
                return expect("without a crash every call succeeds", false, "\(error)")
            }
            for last in 0...life.callCount {
                for seed in seeds { try crash(after: last, seed: seed) }
            }
        }
    }

    private func crash(after callCount: Int, seed: UInt64) throws {
        let stage = try make()
        var life = StorageLife(stage.storage, callLimit: callCount)
        // It ends where it is to.
        try? life.run()
        let moment = "after call \(callCount) of the exam, \(life.lastCall)"
        do {
            let found = try stage.reopen(seed &* 1_000 &+ UInt64(callCount))
            for claim in life.claims { try claim.examine(found, moment) }
            let file = found.file("after/the crash")
            try file.write(ByteBuffer(string: "on"), at: 0)
            try file.synchronize()
            expect(
                "a storage goes on after a crash", try file.read(at: 0, count: 9) == ByteBuffer(string: "on"), moment)
        } catch { expect("a place can be opened and read after a crash", false, "\(moment): \(error)") }
    }
}
