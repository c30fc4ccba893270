internal import BrokerPrimitives

/// A small seeded generator for tests: the same seed gives the same numbers everywhere. Source: SplitMix64.
package struct SplitMix: RandomNumberGenerator, Sendable {
    private var chance: SeededChance

    package init(seed: UInt64) { chance = SeededChance(seed: seed) }

    package mutating func next() -> UInt64 { chance.next() }

    package mutating func number(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &self) }
}
