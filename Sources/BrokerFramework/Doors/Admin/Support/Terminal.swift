import BrokerCLibrary

/// What the terminal can do.
enum Terminal {
    static var isInputTerminal: Bool { isatty(STDIN_FILENO) == 1 }

    /// Whether progress on standard error is of use: someone looks at it.
    static var showsProgress: Bool { isatty(STDERR_FILENO) == 1 && !isDumb && !Speech.isJSON }

    /// Whether what is written to a file may be coloured: it is a terminal, and NO_COLOR (no-color.org) is not set.
    static func showsColour(_ file: Int32) -> Bool {
        isatty(file) == 1 && !isDumb && setting("NO_COLOR") == nil
    }

    private static var isDumb: Bool { variable("TERM").map { $0 == "dumb" } ?? true }

    /// A variable of the environment.
    static func variable(_ name: String) -> String? { getenv(name).map { String(cString: $0) } }

    /// The same where one that is empty counts as not set.
    static func setting(_ name: String) -> String? { variable(name).flatMap { $0.isEmpty ? nil : $0 } }
}

/// The few colours there are. On anything but a terminal they leave the text as it is.
enum Style {
    static func error(_ text: String) -> String { wrap(text, "1;31", STDERR_FILENO) }
    static func heading(_ text: String) -> String { wrap(text, "1", STDOUT_FILENO) }
    static func faint(_ text: String) -> String { wrap(text, "2", STDOUT_FILENO) }

    private static func wrap(_ text: String, _ code: String, _ file: Int32) -> String {
        Terminal.showsColour(file) ? "\u{1B}[\(code)m\(text)\u{1B}[0m" : text
    }
}
