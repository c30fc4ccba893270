/// Collects lines of code with their indentation.
struct CodeWriter {
    private(set) var text = ""
    private var depth = 0

    mutating func line(_ code: String = "") {
        text += String(repeating: "    ", count: code.isEmpty ? 0 : depth) + code + "\n"
    }

    /// Writes `head {`, what `body` writes, and `}`.
    mutating func block(_ head: String, _ body: (inout CodeWriter) -> Void) {
        indented(below: head + " {", body)
        line("}")
    }

    /// A block with nothing in it but a `switch` over `subject`, whose cases are what `cases` writes.
    mutating func block(_ head: String, switching subject: String, _ cases: (inout CodeWriter) -> Void) {
        block(head) { code in
            code.line("switch \(subject) {")
            cases(&code)
            code.line("}")
        }
    }

    /// Writes `head`, and one step in what `body` writes.
    mutating func indented(below head: String, _ body: (inout CodeWriter) -> Void) {
        line(head)
        depth += 1
        body(&self)
        depth -= 1
    }

    /// The same for plain lines.
    mutating func indented(below head: String, lines: [String]) {
        indented(below: head) { code in for text in lines { code.line(text) } }
    }
}
