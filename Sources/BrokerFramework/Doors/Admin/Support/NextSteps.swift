import BrokerPrimitives

/// Commands that a user may want next.
struct NextSteps: JSONRepresentable {
    /// Each with a word on what it does; empty where the command says it.
    let steps: [(command: String, purpose: String)]

    func write(to out: inout Output) {
        out.line("")
        let width = steps.map(\.command.count).max() ?? 0
        for (command, purpose) in steps {
            let padding = String(repeating: " ", count: width - command.count)
            out.line("  " + command + (purpose.isEmpty ? "" : padding + Style.faint("   # \(purpose)")))
        }
    }

    var json: JSONValue { steps.map(\.command).json }

    /// As a shell takes it for one word.
    static func quoted(_ path: String) -> String {
        let isPlain = path.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "/._-".contains($0)) }
        return isPlain ? path : "'" + path.replacing("'", with: #"'\''"#) + "'"
    }
}
