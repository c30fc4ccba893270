internal import BrokerPrimitives

/// Translates a regular expression into steps.
struct PatternParser {
    typealias Step = NamePattern.Step

    private let pattern: [Unicode.Scalar]
    private var position = 0
    private var ignoresCase = false
    /// Whether every character means itself, as between `\Q` and `\E`.
    private var isQuoted = false
    private var depth = 0
    /// Of all groups and repetitions, also of those that others take away again.
    private var copiedStepCount = 0

    init(_ pattern: String) { self.pattern = Array(pattern.unicodeScalars) }

    mutating func parse() throws(KafkaError) -> [Step] {
        let steps = try alternatives()
        guard position == pattern.count else { throw problem("there is a ) without its (") }
        return steps + [.match]
    }

    private func problem(_ what: String) -> KafkaError {
        KafkaError(.invalidRegularExpression, "At character \(position + 1) of the pattern \(what).")
    }

    private var next: Unicode.Scalar? { position < pattern.count ? pattern[position] : nil }

    private mutating func take(_ text: String) -> Bool {
        guard pattern[position...].starts(with: text.unicodeScalars) else { return false }
        position += text.unicodeScalars.count
        return true
    }

    private mutating func endsQuotation() -> Bool {
        guard isQuoted, take("\\E") else { return false }
        isQuoted = false
        return true
    }

    // MARK: Grammar

    private mutating func alternatives() throws(KafkaError) -> [Step] {
        depth += 1
        defer { depth -= 1 }
        guard depth <= 100 else { throw problem("groups are nested too deeply") }
        var steps: [Step] = []
        var ends: [Int] = []
        var last = try sequence()
        while take("|") {
            steps.append(.split(steps.count + 1, steps.count + last.count + 2))
            steps += Self.shifted(last, by: steps.count)
            ends.append(steps.count)
            steps.append(.jump(0))
            try check(steps)
            last = try sequence()
        }
        steps += Self.shifted(last, by: steps.count)
        try check(steps)
        for end in ends { steps[end] = .jump(steps.count) }
        return steps
    }

    private mutating func sequence() throws(KafkaError) -> [Step] {
        var steps: [Step] = []
        while next != nil {
            if !isQuoted { isQuoted = take("\\Q") }
            if endsQuotation() { continue }
            guard isQuoted || next != "|" && next != ")" else { break }
            let atom = try atom()
            let repeated = endsQuotation() || !isQuoted ? try repeated(atom) : atom
            copiedStepCount += repeated.count
            guard copiedStepCount <= 20 * NamePattern.maximumStepCount else { throw problem("it repeats too much") }
            steps += Self.shifted(repeated, by: steps.count)
            try check(steps)
        }
        return steps
    }

    private func check(_ steps: [Step]) throws(KafkaError) {
        guard steps.count <= NamePattern.maximumStepCount else { throw problem("it becomes too large") }
    }

    private mutating func atom() throws(KafkaError) -> [Step] {
        guard let character = next else { return [] }
        position += 1
        if isQuoted { return [step(CharacterClass(only: character.value))] }
        switch character {
        case "(": return try group()
        case "[": return [step(try characterClass())]
        case ".": return [.character(.any)]
        case "^": return [.start]
        case "$": return [.end]
        case "*", "+", "?": throw problem("there is nothing to repeat")
        case "\\":
            if take("A") { return [.start] }
            if take("z") { return [.end] }
            if take("b") { return [.wordBoundary(true)] }
            if take("B") { return [.wordBoundary(false)] }
            return [step(try escaped())]
        default: return [step(CharacterClass(only: character.value))]
        }
    }

    private func step(_ allowed: CharacterClass) -> Step { .character(ignoresCase ? allowed.ignoringCase : allowed) }

    private mutating func group() throws(KafkaError) -> [Step] {
        let outer = ignoresCase
        if take("?") {
            if take("P") || next == "<" {
                guard take("<") else { throw problem("this kind of group is not known") }
                while let character = next, character != ">" {
                    guard
                        character.properties.isAlphabetic || character.properties.numericType != nil || character == "_"
                    else { throw problem("a group's name is not known") }
                    position += 1
                }
                guard take(">") else { throw problem("a group's name does not end") }
            } else {
                var isOn = true
                while let character = next, character != ":", character != ")" {
                    position += 1
                    switch character {
                    case "-": isOn = false
                    case "i": ignoresCase = isOn
                    // What these change has no effect on names.
                    case "m", "s", "U": break
                    default: throw problem("this kind of group is not known")
                    }
                }
                if take(")") { return [] }
                guard take(":") else { throw problem("a group does not end") }
            }
        }
        let steps = try alternatives()
        ignoresCase = outer
        guard take(")") else { throw problem("a group does not end") }
        return steps
    }

    // MARK: Repetition

    private mutating func repeated(_ atom: [Step]) throws(KafkaError) -> [Step] {
        guard let steps = try repeatedOnce(atom) else { return atom }
        // Whether as much or as little as possible: the whole name is matched in any case.
        _ = take("?")
        try check(steps)
        // Elsewhere `a++` means something else.
        if try repeatedOnce([]) != nil { throw problem("what is repeated is repeated again") }
        return steps
    }

    /// Nil if there is no repetition.
    private mutating func repeatedOnce(_ steps: [Step]) throws(KafkaError) -> [Step]? {
        if take("*") { return Self.any(steps) }
        if take("+") { return steps + Self.shifted(Self.any(steps), by: steps.count) }
        if take("?") { return Self.optional(steps) }
        guard let (least, most) = try bounds() else { return nil }
        guard let many = Self.times(steps, least, most) else { throw problem("it becomes too large") }
        return many
    }

    private static func any(_ steps: [Step]) -> [Step] {
        [.split(1, steps.count + 2)] + shifted(steps, by: 1) + [.jump(0)]
    }

    private static func optional(_ steps: [Step]) -> [Step] { [.split(1, steps.count + 1)] + shifted(steps, by: 1) }

    private static func times(_ steps: [Step], _ least: Int, _ most: Int?) -> [Step]? {
        guard (most ?? least) * max(1, steps.count) <= NamePattern.maximumStepCount else { return nil }
        if steps.isEmpty { return [] }
        var all: [Step] = []
        for _ in 0..<least { all += shifted(steps, by: all.count) }
        guard let most else { return all + shifted(any(steps), by: all.count) }
        let end = all.count + (most - least) * (steps.count + 1)
        for _ in least..<most {
            all.append(.split(all.count + 1, end))
            all += shifted(steps, by: all.count)
        }
        return all
    }

    /// `{2}`, `{2,}` or `{2,5}`; anything else is what it says.
    private mutating func bounds() throws(KafkaError) -> (Int, Int?)? {
        let begun = position
        guard take("{"), let least = number(), case let most = take(",") ? number() : least, take("}") else {
            position = begun
            return nil
        }
        guard least <= 1000, most ?? 0 <= 1000, most ?? .max >= least else { throw problem("a repetition cannot be") }
        return (least, most)
    }

    private mutating func number() -> Int? { number(digits: 1...6, radix: 10).map { Int($0) } }

    /// The same steps further on.
    private static func shifted(_ steps: [Step], by offset: Int) -> [Step] {
        guard offset > 0 else { return steps }
        return steps.map { step in
            switch step {
            case .split(let one, let other): .split(one + offset, other + offset)
            case .jump(let target): .jump(target + offset)
            case .character, .start, .end, .wordBoundary, .match: step
            }
        }
    }

    // MARK: Classes

    private mutating func characterClass() throws(KafkaError) -> CharacterClass {
        var found = CharacterClass(isInverted: take("^"))
        let begun = position
        while let character = next, character != "]" || position == begun {
            if take("[:") {
                found.add(try named())
                continue
            }
            position += 1
            let low = character == "\\" ? try escaped() : CharacterClass(only: character.value)
            guard let first = low.single, next == "-", position + 1 < pattern.count, pattern[position + 1] != "]" else {
                found.add(low)
                continue
            }
            let end = pattern[position + 1]
            position += 2
            let high = end == "\\" ? try escaped().single : end.value
            guard let high, first <= high else { throw problem("a range of characters cannot be") }
            found.ranges.append(first...high)
        }
        guard take("]") else { throw problem("a [ does not end") }
        found = found.simplified
        // They are gone through for each character of each name.
        guard found.ranges.count <= 200 else { throw problem("it becomes too large") }
        return found
    }

    /// `[:alpha:]` and the like, behind the `[:`.
    private mutating func named() throws(KafkaError) -> CharacterClass {
        let isInverted = take("^")
        for (name, ranges) in Self.names where take(name + ":]") {
            return CharacterClass(ranges: ranges, isInverted: isInverted)
        }
        throw problem("a class of characters is not known")
    }

    private static let controls: [Unicode.Scalar: UInt32] = ["a": 7, "t": 9, "n": 10, "v": 11, "f": 12, "r": 13]
    private static let digits: [ClosedRange<UInt32>] = [48...57]
    private static let letters: [ClosedRange<UInt32>] = [65...90, 97...122]
    private static let word: [ClosedRange<UInt32>] = digits + letters + [95...95]
    private static let spaces: [ClosedRange<UInt32>] = [9...10, 12...13, 32...32]
    private static let names: [(String, [ClosedRange<UInt32>])] = [
        ("alnum", digits + letters), ("alpha", letters), ("digit", digits), ("lower", [97...122]), ("upper", [65...90]),
        ("word", word), ("space", spaces + [11...11]),
        ("xdigit", digits + [65...70, 97...102]),
        ("punct", [33...47, 58...64, 91...96, 123...126]), ("ascii", [0...127]), ("blank", [9...9, 32...32]),
        ("cntrl", [0...31, 127...127]), ("graph", [33...126]), ("print", [32...126]),
    ]

    /// What stands behind a backslash.
    private mutating func escaped() throws(KafkaError) -> CharacterClass {
        guard let character = next else { throw problem("nothing stands behind a \\") }
        position += 1
        if let code = Self.controls[character] { return CharacterClass(only: code) }
        switch character {
        case "d", "D": return CharacterClass(ranges: Self.digits, isInverted: character == "D")
        case "w", "W": return CharacterClass(ranges: Self.word, isInverted: character == "W")
        case "s", "S": return CharacterClass(ranges: Self.spaces, isInverted: character == "S")
        case "p", "P": return try category(isInverted: character == "P")
        case "x":
            let isLong = take("{")
            guard let value = number(digits: isLong ? 1...6 : 2...2, radix: 16), !isLong || take("}") else {
                throw problem("\\x has no number of a character")
            }
            return CharacterClass(only: value)
        case "0"..."7":
            position -= 1
            // One digit alone could mean an earlier group, which has no place in such a pattern.
            guard let value = number(digits: (character == "0" ? 1 : 2)...3, radix: 8) else {
                throw problem("\\\(character) is not known")
            }
            return CharacterClass(only: value)
        default:
            guard !character.properties.isAlphabetic, character.properties.numericType == nil else {
                throw problem("\\\(character) is not known")
            }
            return CharacterClass(only: character.value)
        }
    }

    private mutating func number(digits: ClosedRange<Int>, radix: Int) -> UInt32? {
        let text = pattern[position...].prefix(digits.upperBound).map(Character.init).prefix {
            ($0.hexDigitValue ?? radix) < radix
        }
        guard text.count >= digits.lowerBound, let value = UInt32(String(text), radix: radix), value <= 0x10FFFF else {
            return nil
        }
        position += text.count
        return value
    }

    /// `\pL`, `\p{Lu}`, `\p{^Lu}`.
    private mutating func category(isInverted: Bool) throws(KafkaError) -> CharacterClass {
        var (name, isInverted) = ("", isInverted)
        if take("{") {
            if take("^") { isInverted.toggle() }
            while let character = next, character != "}" {
                name.unicodeScalars.append(character)
                position += 1
            }
            guard take("}") else { throw problem("a class of characters does not end") }
        } else if let character = next {
            name.unicodeScalars.append(character)
            position += 1
        }
        let found = Self.categories.filter { $0.0.hasPrefix(name) }.map(\.1)
        guard !name.isEmpty, !found.isEmpty else { throw problem("the class of characters '\(name)' is not known") }
        return CharacterClass(categories: found, isInverted: isInverted)
    }

    private static let categories: [(String, Unicode.GeneralCategory)] = [
        ("Lu", .uppercaseLetter), ("Ll", .lowercaseLetter), ("Lt", .titlecaseLetter), ("Lm", .modifierLetter),
        ("Lo", .otherLetter), ("Mn", .nonspacingMark), ("Mc", .spacingMark), ("Me", .enclosingMark),
        ("Nd", .decimalNumber), ("Nl", .letterNumber), ("No", .otherNumber), ("Pc", .connectorPunctuation),
        ("Pd", .dashPunctuation), ("Ps", .openPunctuation), ("Pe", .closePunctuation), ("Pi", .initialPunctuation),
        ("Pf", .finalPunctuation), ("Po", .otherPunctuation), ("Sm", .mathSymbol), ("Sc", .currencySymbol),
        ("Sk", .modifierSymbol), ("So", .otherSymbol), ("Zs", .spaceSeparator), ("Zl", .lineSeparator),
        ("Zp", .paragraphSeparator), ("Cc", .control), ("Cf", .format), ("Co", .privateUse), ("Cs", .surrogate),
    ]
}

extension CharacterClass {
    fileprivate init(only value: UInt32) { self.init(ranges: [value...value]) }

    fileprivate var single: UInt32? {
        guard !isInverted, others.isEmpty, categories.isEmpty, ranges.count == 1, ranges[0].count == 1 else {
            return nil
        }
        return ranges[0].lowerBound
    }
}
