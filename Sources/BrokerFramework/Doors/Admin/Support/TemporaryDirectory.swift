internal import BrokerCLibrary
internal import FileStorage

/// A new directory that only this user can enter.
struct TemporaryDirectory {
    private let parent: String
    private let name: String

    init(for purpose: String) throws(CommandFailure) {
        parent = Terminal.variable("TMPDIR") ?? "/tmp"
        var template = Array("\(parent)/broker-\(purpose)-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else {
            throw CommandFailure(
                "Cannot make a folder in \(parent).", kind: .inputOutput, advice: "TMPDIR names another place.")
        }
        name = String(
            decoding: template.dropFirst(parent.utf8.count + 1).dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    var path: String { "\(parent)/\(name)" }

    /// With all that is in it.
    func remove() { try? FileStorageBackend(root: parent).remove(name) }
}
