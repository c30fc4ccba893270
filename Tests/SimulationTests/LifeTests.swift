import Testing

@testable import Simulation

/// Any life a directory may have loses nothing that was acknowledged. `make simulate` lives as many as one likes.
struct LifeTests {
    @Test func `whatever happens to a broker and its disk, nothing that was acknowledged is lost`() async throws {
        try await RandomLives.ofBrokers.run(0..<20)
    }

    @Test(arguments: LifeAccident.all) func `what went wrong once goes well`(accident: LifeAccident) async throws {
        for number in accident.numbers {
            do { try await Life.live(accident.steps(number), seed: UInt64(number)) } catch {
                Issue.record("\(accident.name), number \(number): \(error)")
            }
        }
    }
}

extension LifeAccident: CustomTestStringConvertible {
    public var testDescription: String { name }
}
