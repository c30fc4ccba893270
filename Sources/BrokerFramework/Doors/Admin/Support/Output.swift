import ArgumentParser
import BrokerCLibrary
import BrokerPrimitives
import BrokerWorld
import NIOCore

/// How a command writes its answer.
enum OutputFormat: String, ExpressibleByArgument, CaseIterable, Sendable {
    case text
    /// One JSON value; one per line where there are many.
    case json
}

extension Option<OutputFormat> {
    /// `--output` of a command that has nothing more to say about it.
    init(wrappedValue: OutputFormat) {
        self.init(wrappedValue: wrappedValue, help: "How to answer: text, or json with one value a line.")
    }
}

extension OutputFormat {
    /// Writes one line to standard output.
    func line(_ text: String, json: JSONValue) {
        var out = Output()
        out.line(self == .json ? json.description : text)
    }

    /// Writes an answer to standard output: a line for each value of `json`, or what `text` writes.
    func write(json: [JSONValue], text: (inout Output) -> Void) {
        var out = Output()
        switch self {
        case .text: text(&out)
        case .json: for value in json { out.line(value) }
        }
    }

    /// Writes things to standard output: as a table with a row for each, or as a line of JSON for each.
    ///
    /// - Parameter none: what people are told in place of a table without rows.
    func list<Item>(
        _ items: [Item], _ header: [String], none: String? = nil, row: (Item) -> [String?], json: (Item) -> JSONValue
    ) {
        write(json: items.map(json)) { out in
            if items.isEmpty, let none { return Output.note(none) }
            out.table(items, header, row: row)
        }
    }
}

/// Where commands write: standard output gathered into large pieces, and words for the user on standard error.
struct Output: ~Copyable {
    private var pending = ByteBuffer()
    private let limit = 1 << 16
    private let outlivesReader: Bool
    private var hasParagraph = false
    /// Whether nobody takes what is written, for one that outlives its reader.
    private(set) var isUnread = false
    /// Why what was written is lost, for one that outlives its reader; nil also where the reader has just left.
    private(set) var failure: CommandFailure?

    /// - Parameter outlivesReader: whether the command has more to do than to write. Then nothing ends the process: what
    ///   cannot be written is dropped.
    init(outlivesReader: Bool = false) { self.outlivesReader = outlivesReader }

    mutating func line(_ text: String) {
        pending.writeString(text)
        pending.writeString("\n")
        if pending.readableBytes >= limit { flush() }
    }

    mutating func line(_ value: JSONValue) { line(value.description) }

    /// Sets what follows apart from the paragraph before it, if there is one.
    mutating func beginParagraph() {
        if hasParagraph { line("") }
        hasParagraph = true
    }

    mutating func write(_ bytes: ByteBuffer) {
        pending.writeImmutableBuffer(bytes)
        if pending.readableBytes >= limit { flush() }
    }

    /// Hands everything to the system. If nobody reads any more, the process ends in silence, as `head` expects; if it
    /// cannot be written, it ends with an error, since a copy with a hole must not pass for a whole one.
    mutating func flush() {
        defer { pending.clear() }
        guard !isUnread else { return }
        let code = Self.hand(pending)
        guard code != 0 else { return }
        guard outlivesReader else { Self.end(code) }
        isUnread = true
        if code != EPIPE { failure = Self.failure(code) }
    }

    deinit {
        guard !isUnread else { return }
        let code = Self.hand(pending)
        if code != 0, !outlivesReader { Self.end(code) }
    }

    /// The system's error, or 0.
    private static func hand(_ bytes: ByteBuffer) -> Int32 {
        guard bytes.readableBytes > 0 else { return 0 }
        Progress.clear()
        return bytes.withUnsafeReadableBytes { writeAll($0, to: STDOUT_FILENO) }
    }

    private static func end(_ code: Int32) -> Never {
        exit(code == EPIPE ? EXIT_SUCCESS : Speech.tell(failure(code)))
    }

    private static func failure(_ code: Int32) -> CommandFailure {
        CommandFailure("Cannot write to standard output: \(SystemError.words(code)).", kind: .inputOutput)
    }

    /// Tells people something by the way; programs that asked for JSON are spared it.
    static func note(_ text: String) {
        if !Speech.isJSON { standardError(text) }
    }

    /// Writes a line to standard error.
    static func standardError(_ text: String) {
        Progress.clear()
        standardErrorPiece(text + "\n")
    }

    static func standardErrorPiece(_ text: String) { standardErrorPiece(Array(text.utf8)[...]) }

    static func standardErrorPiece(_ bytes: ArraySlice<UInt8>) {
        bytes.withUnsafeBytes { _ = writeAll($0, to: STDERR_FILENO) }
    }
}

/// The system's error, or 0.
private func writeAll(_ bytes: UnsafeRawBufferPointer, to file: Int32) -> Int32 {
    var rest = bytes
    while let start = rest.baseAddress, !rest.isEmpty {
        let count = write(file, start, rest.count)
        if count < 0 {
            guard errno == EINTR || errno == EAGAIN else { return errno }
            // Whoever shares the file may have made it one that does not block.
            var wanted = pollfd(fd: file, events: Int16(POLLOUT), revents: 0)
            poll(&wanted, 1, -1)
            continue
        }
        rest = UnsafeRawBufferPointer(rebasing: rest.dropFirst(count))
    }
    return 0
}
