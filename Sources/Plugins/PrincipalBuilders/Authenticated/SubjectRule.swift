import BrokerPluginAPI

/// A rule of `ssl.principal.mapping.rules`: what a user is called whose certificate has a certain name (KIP-371).
///
/// `RULE:^CN=(.*?),.*$/$1/L` takes the common name in lower case, `DEFAULT` the whole name. The first that fits holds.
struct SubjectRule: Sendable {
    /// Nil for `DEFAULT`.
    private var pattern: String?
    private var replacement = ""
    private var letterCase: Character?

    /// - Throws: what is wrong with a rule.
    static func all(in text: String) throws(PluginError) -> [SubjectRule] {
        var rules: [SubjectRule] = []
        var rest = text[...]
        while true {
            while let first = rest.first, first.isWhitespace || first == "," { rest.removeFirst() }
            if rest.isEmpty { return rules.isEmpty ? [SubjectRule()] : rules }
            rules.append(try SubjectRule(takingFrom: &rest))
        }
    }

    private init() {}

    private init(takingFrom text: inout Substring) throws(PluginError) {
        if text.hasPrefix("DEFAULT") {
            text.removeFirst("DEFAULT".count)
            return
        }
        guard text.hasPrefix("RULE:") else { throw Self.error(text, "begins neither with RULE: nor with DEFAULT") }
        let whole = text
        text.removeFirst("RULE:".count)
        guard let pattern = Self.part(of: &text), let replacement = Self.part(of: &text) else {
            throw Self.error(whole, "is not of the form RULE:pattern/replacement/ with L or U behind it, or nothing")
        }
        do { _ = try Regex(pattern) } catch { throw Self.error(whole, "has a pattern that cannot be read: \(error)") }
        // Swift sees a word end before a digit: `admin2` would be `admin`.
        guard !pattern.replacing(#"\\"#, with: "").lowercased().contains(#"\b"#) else {
            throw Self.error(whole, #"has \b or \B, which differ from Java's here: write (?:^|,) or (?:,|$)"#)
        }
        self.pattern = pattern
        self.replacement = replacement
        if let letter = text.first, "LU".contains(letter) { letterCase = text.removeFirst() }
        guard text.first.map({ $0 == "," || $0.isWhitespace }) ?? true else {
            throw Self.error(whole, "has more behind its last slash than L or U")
        }
    }

    /// What comes before the next slash; a slash that belongs to it has a backslash in front.
    private static func part(of text: inout Substring) -> String? {
        var part = ""
        while let next = text.popFirst() {
            if next == "/" { return part }
            part.append(next)
            guard next == "\\", let escaped = text.popFirst() else { continue }
            if escaped == "/" { part.removeLast() }
            part.append(escaped)
        }
        return nil
    }

    private static func error(_ rule: Substring, _ problem: String) -> PluginError {
        .reject("'\(rule)' in ssl.principal.mapping.rules \(problem).")
    }

    /// A longer name could keep a regular expression busy for minutes.
    static let maximumPartCount = 16
    static let maximumByteCount = 512
    /// Rules cut names at hyphens, dots and blanks, too.
    static let maximumRepeatCount = 48

    /// Whether a name is short enough for rules.
    static func canJudge(_ subject: String) -> Bool {
        subject.utf8.count <= maximumByteCount
            && Dictionary(grouping: subject.utf8) { Character(Unicode.Scalar($0)) }.allSatisfy { mark, all in
                !mark.isASCII || mark.isLetter || mark.isNumber
                    || all.count <= ("=,".contains(mark) ? maximumPartCount : maximumRepeatCount)
            }
    }

    /// Where Swift ignores case it takes the sign for Kelvin for a `k`; Java does not.
    func mayMistake(_ subject: String) -> Bool {
        subject.unicodeScalars.contains("\u{212A}") && pattern?.contains(/\(\?\w*i/) == true
    }

    /// The user's name; nil if the rule does not fit.
    func name(of subject: String) -> String? {
        guard let pattern else { return subject }
        // A regular expression cannot be shared between threads.
        guard let plain: Regex<AnyRegexOutput> = try? Regex(pattern) else { return nil }
        // As in Java, for which rules are written: no letter swallows the comma behind it, and `\w` is ASCII.
        let regex = plain.matchingSemantics(.unicodeScalar).asciiOnlyCharacterClasses()
        guard (try? regex.wholeMatch(in: subject)) != nil else { return nil }
        // Kafka then replaces each match, and keeps what a pattern that is content with less leaves over.
        var (name, end) = ("", subject.startIndex)
        for match in subject.matches(of: regex) where !match.range.isEmpty {
            guard let text = replacement(for: match) else { return nil }
            name += String(subject.unicodeScalars[end..<match.range.lowerBound]) + text
            end = match.range.upperBound
        }
        name += String(subject.unicodeScalars[end...])
        return switch letterCase {
        case "L": name.lowercased()
        case "U": name.uppercased()
        default: name
        }
    }

    private func replacement(for match: Regex<AnyRegexOutput>.Match) -> String? {
        var name = ""
        var rest = replacement[...]
        while let next = rest.popFirst() {
            if next == "\\", let escaped = rest.popFirst() {
                name.append(escaped)
            } else if next == "$", let group = rest.first?.wholeNumberValue {
                rest.removeFirst()
                if group < match.output.count { name += match.output[group].substring ?? "" }
            } else if next == "$", rest.first == "{" {
                let label = String(rest.dropFirst().prefix(while: { $0 != "}" }))
                guard let group = match.output[label] else { return nil }
                name += group.substring ?? ""
                rest = rest.dropFirst(label.count + 2)
            } else {
                name.append(next)
            }
        }
        return name
    }
}
