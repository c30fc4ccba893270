import Testing

@testable import Simulation

/// Any life a directory may have loses nothing that was acknowledged. `make simulate` lives as many as one likes.
struct LifeTests {
    @Test func `whatever happens to a broker and its disk, nothing that was acknowledged is lost`() async throws {
        try await RandomLives.ofBrokers.run(0..<20)
    }

    /// With the assertions of a debug build. `Simulation --accidents` lives all their numbers.
    @Test(arguments: LifeAccident.all) func `what went wrong once goes well`(accident: LifeAccident) async throws {
        try await accident.live(accident.numbers.lowerBound + accident.numbers.count / 2)
    }
}

extension LifeAccident: CustomTestStringConvertible {
    public var testDescription: String { name }
}
