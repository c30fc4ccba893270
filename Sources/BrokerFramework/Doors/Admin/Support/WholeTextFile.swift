import BrokerWorld
import BrokerCLibrary

/// A file that others wait for: it appears with all of its content, or not at all.
enum WholeTextFile {
    static func write(_ text: String, to path: String) throws(CommandFailure) {
        let draft = "\(path).\(getpid()).tmp"
        guard let file = fopen(draft, "w") else { throw failure(path) }
        let bytes = Array(text.utf8)
        let count = fwrite(bytes, 1, bytes.count, file)
        guard fclose(file) == 0, count == bytes.count, rename(draft, path) == 0 else {
            let failure = failure(path)
            unlink(draft)
            throw failure
        }
    }

    private static func failure(_ path: String) -> CommandFailure {
        CommandFailure("Cannot write \(path): \(SystemError.words(errno)).", kind: .inputOutput)
    }
}
