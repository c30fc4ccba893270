/// Matches one name after the other with a pattern.
///
/// A place in a name is known by the steps that the pattern may be at there. Where a character leads from them is found out once, so
/// that a further name costs little more than a look for each character. Source: R. Cox, "Regular Expression Matching in the Wild",
/// 2010.
package struct NameMatcher: Sendable {
    /// What stands before a place.
    private enum Before: Hashable {
        case nothing, word, other

        init(_ character: Unicode.Scalar) {
            self =
                ("a"..."z").contains(character) || ("A"..."Z").contains(character) || ("0"..."9").contains(character)
                    || character == "_" ? .word : .other
        }
    }

    private struct Place: Hashable {
        var steps: [Int32]
        var before: Before
    }

    private static let asciiCount = 128
    private static let unknown: Int32 = -1
    /// How many steps the places that are remembered may have together.
    private static let memory = 200_000

    private let steps: [NamePattern.Step]
    private var places: [Place] = []
    private var numbers: [Place: Int32] = [:]
    /// For each place and each character of ASCII the place behind it.
    private var moves: [Int32] = []
    private var rememberedCount = 0
    /// In which round each step was last reached.
    private var reached: [Int32]
    private var round: Int32 = 0
    /// How much was done, in steps that were followed.
    private(set) var cost = 0
    /// How much may be done; beyond that its answers mean nothing.
    package var budget = Int.max

    package var isExhausted: Bool { cost > budget }

    package init(_ pattern: NamePattern) {
        steps = pattern.steps
        reached = Array(repeating: 0, count: steps.count)
    }

    package mutating func matches(_ name: String) -> Bool {
        if isExhausted { return false }
        var place = number(of: closure([0], .nothing))
        for character in name.unicodeScalars {
            cost += 1
            if rememberedCount > Self.memory { place = forget(allBut: place) }
            let index = Int(place) * Self.asciiCount + Int(character.value)
            if character.isASCII, moves[index] != Self.unknown {
                place = moves[index]
            } else {
                let next = number(of: move(from: places[Int(place)], over: character))
                if character.isASCII { moves[index] = next }
                place = next
            }
            if isExhausted || places[Int(place)].steps.isEmpty { return false }
        }
        return passed(places[Int(place)], to: nil).contains { if case .match = steps[Int($0)] { true } else { false } }
    }

    /// Answers the number that the place has from now on.
    private mutating func forget(allBut place: Int32) -> Int32 {
        let kept = places[Int(place)]
        (places, moves, rememberedCount) = ([], [], 0)
        numbers = [:]
        return number(of: kept)
    }

    private mutating func number(of place: Place) -> Int32 {
        if let known = numbers[place] { return known }
        let number = Int32(places.count)
        places.append(place)
        numbers[place] = number
        moves.append(contentsOf: repeatElement(Self.unknown, count: Self.asciiCount))
        rememberedCount += place.steps.count + Self.asciiCount
        return number
    }

    private mutating func move(from place: Place, over character: Unicode.Scalar) -> Place {
        let next = passed(place, to: character).filter { step in
            guard case .character(let allowed) = steps[Int(step)] else { return false }
            cost += allowed.cost
            return allowed.contains(character)
        }
        return closure(next.map { $0 + 1 }, Before(character))
    }

    /// The steps that are reached without a character, sorted; what depends on the next one is still to be passed.
    private mutating func closure(_ begin: [Int32], _ before: Before) -> Place {
        Place(steps: follow(begin) { _ in false }, before: before)
    }

    /// The steps at a place when it is known what comes next; nil for the end of the name.
    private mutating func passed(_ place: Place, to next: Unicode.Scalar?) -> [Int32] {
        let isBoundary = (place.before == .word) != (next.map(Before.init) == .word)
        return follow(place.steps) { step in
            switch step {
            case .start: place.before == .nothing
            case .end: next == nil
            case .wordBoundary(let wanted): wanted == isBoundary
            case .character, .split, .jump, .match: false
            }
        }
    }

    private mutating func follow(_ begin: [Int32], passing mayPass: (NamePattern.Step) -> Bool) -> [Int32] {
        round += 1
        var (open, found) = (begin, [Int32]())
        while let next = open.popLast() {
            guard reached[Int(next)] != round else { continue }
            reached[Int(next)] = round
            cost += 1
            switch steps[Int(next)] {
            case .jump(let target): open.append(Int32(target))
            case .split(let one, let other): open += [Int32(one), Int32(other)]
            case let step: if mayPass(step) { open.append(next + 1) } else { found.append(next) }
            }
        }
        found.sort()
        return found
    }
}
