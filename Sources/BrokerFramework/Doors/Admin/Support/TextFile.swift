import BrokerCLibrary
import BrokerWorld

/// Reads and writes small files.
enum TextFile {
    /// The file's bytes, whatever they are.
    static func bytes(_ path: String) throws(CommandFailure) -> [UInt8] {
        guard let file = fopen(path, "r") else { throw unreadable(path, SystemError.words(errno)) }
        defer { fclose(file) }
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 16 << 10)
        while case let count = fread(&chunk, 1, chunk.count, file), count > 0 { bytes += chunk[..<count] }
        guard ferror(file) == 0 else { throw unreadable(path, SystemError.words(errno)) }
        return bytes
    }

    /// The file's text.
    static func text(_ path: String) throws(CommandFailure) -> String {
        guard let text = String(validating: try bytes(path), as: UTF8.self) else {
            throw unreadable(path, "it is not UTF-8")
        }
        return text
    }

    private static func unreadable(_ path: String, _ reason: String) -> CommandFailure {
        CommandFailure(
            "Cannot read \(path): \(reason).", kind: .inputOutput,
            advice: "Is the path right, and may this user read it?")
    }

    /// The file's text; nil if it cannot be read.
    static func read(_ path: String) -> String? { try? text(path) }

    /// The lines of some bytes that are not empty: what stands before each line feed, without a carriage return before it.
    ///
    /// Bytes, because Swift takes a carriage return and a line feed for one character, which is no line feed.
    static func lines(of bytes: [UInt8]) -> [ArraySlice<UInt8>] {
        bytes.split(separator: UInt8(ascii: "\n")).map { $0.last == UInt8(ascii: "\r") ? $0.dropLast() : $0 }
            .filter { !$0.isEmpty }
    }

    /// Others may wait for the file: a plain one appears with all of its content, or not at all.
    static func write(_ text: String, to path: String) throws(CommandFailure) {
        var found = stat()
        // A pipe, a device or a link is written to, not replaced.
        let isPlain = lstat(path, &found) != 0 || found.st_mode & S_IFMT == S_IFREG
        let draft = isPlain ? "\(path).\(getpid()).tmp" : path
        guard let file = fopen(draft, "w") else { throw unwritable(path) }
        let bytes = Array(text.utf8)
        let count = fwrite(bytes, 1, bytes.count, file)
        guard fclose(file) == 0, count == bytes.count, !isPlain || rename(draft, path) == 0 else {
            defer { if isPlain { unlink(draft) } }
            throw unwritable(path)
        }
    }

    private static func unwritable(_ path: String) -> CommandFailure {
        CommandFailure("Cannot write \(path): \(SystemError.words(errno)).", kind: .inputOutput)
    }
}
