import ArgumentParser

/// An executable, so that it can be made of the optimised modules that are shipped.
@main struct Simulate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Takes brokers and clusters through random lives, and sees that nothing acknowledged is lost.",
        discussion: "With SWIFT_DETERMINISTIC_HASHING=1 a seed always gives the same life.")

    @Option(help: "How many lives of one broker and its disk.") var brokers = 0
    @Option(help: "How many lives of a cluster.") var clusters = 0
    @Flag(help: "Begin with all that has gone wrong with one broker before.") var accidents = false
    @Flag(help: "Begin by seeing that lives repeat, and that clients' mistakes are found out.") var examine = false
    @Option(help: "The first seed.") var first = 0
    @Option(help: "After so many that went wrong no more are begun.") var failures = 3

    func run() async throws {
        guard brokers > 0 || clusters > 0 else { throw ValidationError("Say how many: --brokers, --clusters or both.") }
        if examine { try await ClusterLife.examine() }
        for accident in accidents ? LifeAccident.all : [] {
            print(accident.name)
            for number in accident.numbers { try await accident.live(number) }
        }
        if brokers > 0 { try await RandomLives.ofBrokers.run(first..<first + brokers, failures: failures) }
        if clusters > 0 { try await RandomLives.ofClusters.run(first..<first + clusters, failures: failures) }
    }
}
