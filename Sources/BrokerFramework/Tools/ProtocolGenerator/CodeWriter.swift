/// Collects lines of code with their indentation.
struct CodeWriter {
    private(set) var text = ""
    private var depth = 0

    mutating func line(_ code: String = "") {
        text += String(repeating: "    ", count: code.isEmpty ? 0 : depth) + code + "\n"
    }

    /// Writes `head {`, what `body` writes, and `}`.
    mutating func block(_ head: String, _ body: (inout CodeWriter) -> Void) {
        line(head + " {")
        indented(body)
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

    /// Moves what `body` writes one step in.
    mutating func indented(_ body: (inout CodeWriter) -> Void) {
        depth += 1
        body(&self)
        depth -= 1
    }
}
