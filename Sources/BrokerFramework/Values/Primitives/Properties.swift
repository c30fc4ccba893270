/// The text form of a configuration: Java's `.properties`.
package enum Properties {
    /// Reads `key=value` lines; `#` and `!` begin comments, `\` at a line's end continues it, `\n`, `\t`, `\uXXXX` and
    /// `\` before any other character are escapes. A key given twice keeps its last value.
    package static func parse(_ text: some StringProtocol) -> [String: String] {
        Dictionary(logicalLines(of: text).map(split)) { _, last in last }
    }

    /// Reads one value with the same escapes; it may have several lines.
    package static func value(_ text: Substring) -> String { unescape(ArraySlice(text.unicodeScalars)) }

    /// Works on scalars, since a combining mark behind a separator is still a character of its own.
    private static func logicalLines(of text: some StringProtocol) -> [[Unicode.Scalar]] {
        var lines: [[Unicode.Scalar]] = []
        var continued: [Unicode.Scalar]?
        // A byte order mark would make another key of the first, and nobody sees it.
        let text = String(String.UnicodeScalarView(text.unicodeScalars.drop { $0 == "\u{FEFF}" }))
        for raw in text.split(
            omittingEmptySubsequences: false, whereSeparator: { $0 == "\n" || $0 == "\r" || $0 == "\r\n" })
        {
            var line = Array(raw.unicodeScalars.drop(while: isBlank))
            if continued == nil, line.isEmpty || line[0] == "#" || line[0] == "!" { continue }
            let backslashes = line.reversed().prefix { $0 == "\\" }.count
            let continues = backslashes % 2 == 1
            if continues { line.removeLast() }
            line = (continued ?? []) + line
            continued = continues ? line : nil
            if !continues { lines.append(line) }
        }
        if let continued { lines.append(continued) }
        return lines
    }

    private static func split(_ line: [Unicode.Scalar]) -> (String, String) {
        var end = 0
        while end < line.count, line[end] != "=", line[end] != ":", !isBlank(line[end]) {
            end += line[end] == "\\" ? 2 : 1
        }
        end = min(end, line.count)
        var value = line[end...].drop(while: isBlank)
        if value.first == "=" || value.first == ":" { value = value.dropFirst().drop(while: isBlank) }
        return (unescape(line[..<end]), unescape(value))
    }

    private static func isBlank(_ scalar: Unicode.Scalar) -> Bool {
        scalar == " " || scalar == "\t" || scalar == "\u{0C}"
    }

    private static func unescape(_ scalars: ArraySlice<Unicode.Scalar>) -> String {
        // UTF-16, since an escape may be one half of a surrogate pair.
        var result: [UInt16] = []
        var rest = scalars
        while let scalar = rest.popFirst() {
            guard scalar == "\\", let escaped = rest.popFirst() else {
                result += scalar.utf16
                continue
            }
            switch escaped {
            case "\n": rest = rest.drop(while: isBlank)
            case "n": result.append(0x0A)
            case "t": result.append(0x09)
            case "r": result.append(0x0D)
            case "f": result.append(0x0C)
            case "u":
                let digits = rest.prefix(4).compactMap { UInt16(String($0), radix: 16) }
                guard digits.count == 4 else { continue }
                result.append(digits.reduce(0) { $0 << 4 | $1 })
                rest = rest.dropFirst(4)
            default: result += escaped.utf16
            }
        }
        return String(decoding: result, as: UTF16.self)
    }
}
