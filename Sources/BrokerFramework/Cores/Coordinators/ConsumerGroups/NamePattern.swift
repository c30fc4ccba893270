package import BrokerPrimitives

/// A regular expression for the names of topics or transactional ids, in the syntax of RE2 as far as names need it.
///
/// Matches whole names, in a time that grows with the length of name and pattern only: patterns come from clients, and one such as
/// `(a+)+$` would hold up everybody in an engine that tries one way after the other.
package struct NamePattern: Sendable {

    /// A step of the machine that ``NameMatcher`` runs.
    enum Step: Sendable {
        /// Goes on behind a character of the class.
        case character(CharacterClass)
        /// Goes on at both places.
        case split(Int, Int)
        case jump(Int)
        case start, end
        /// Goes on between a letter, digit or `_` and something else, or where that is not so.
        case wordBoundary(Bool)
        case match
    }

    let steps: [Step]

    /// A pattern with repetitions may not become larger than this: each step costs memory, and time for each character of a name.
    static let maximumStepCount = 2_000

    package init(_ pattern: String) throws(KafkaError) {
        var parser = PatternParser(pattern)
        steps = try parser.parse()
    }

    /// The empty one, which no topic matches.
    init() { steps = [.match] }
}

/// Which characters may stand in one place.
struct CharacterClass: Hashable, Sendable {
    /// In ascending order and apart from one another, once it is `simplified`.
    var ranges: [ClosedRange<UInt32>] = []
    /// As Unicode sorts characters.
    var categories: [Unicode.GeneralCategory] = []
    var isInverted = false
    /// A class within this one that is inverted itself, such as `\W`.
    var others: [CharacterClass] = []

    static let any = CharacterClass(isInverted: true)

    func contains(_ character: Unicode.Scalar) -> Bool {
        let isIn =
            ranges.contains { $0.contains(character.value) } || others.contains { $0.contains(character) }
            || !categories.isEmpty && categories.contains(character.properties.generalCategory)
        return isIn != isInverted
    }

    /// How many steps it costs to look a character up, beside the one that it is.
    var cost: Int { others.reduce(ranges.count / 8 + categories.count / 4) { $0 + 1 + $1.cost } }

    mutating func add(_ other: CharacterClass) {
        guard !other.isInverted, other.others.isEmpty else { return others.append(other) }
        ranges += other.ranges
        categories += other.categories
    }

    /// The same without what is said twice: it is looked at for each character of each name.
    var simplified: CharacterClass {
        var (simple, merged) = (self, [ClosedRange<UInt32>]())
        for range in ranges.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            if let last = merged.last, range.lowerBound <= last.upperBound &+ 1 {
                merged[merged.count - 1] = last.lowerBound...max(last.upperBound, range.upperBound)
            } else {
                merged.append(range)
            }
        }
        (simple.ranges, simple.categories, simple.others) = (merged, Array(Set(categories)), Array(Set(others)))
        return simple
    }

    /// The same for capital and small letters.
    var ignoringCase: CharacterClass {
        var both = self
        let (capitals, small) = (UInt32(65)...90, UInt32(97)...122)
        for range in ranges {
            for alphabet in [capitals, small] where range.overlaps(alphabet) {
                let shared = range.clamped(to: alphabet)
                // A letter's two cases differ in this bit alone.
                both.ranges.append((shared.lowerBound ^ 32)...(shared.upperBound ^ 32))
            }
        }
        let letters: [Unicode.GeneralCategory] = [.uppercaseLetter, .lowercaseLetter, .titlecaseLetter]
        if categories.contains(where: letters.contains) { both.categories += letters }
        both.others = others.map(\.ignoringCase)
        return both
    }
}
