internal import BrokerCLibrary
internal import FileStorage

/// A new directory that only this user can enter.
struct TemporaryDirectory {
    let path: String

    init(for purpose: String) throws(CommandFailure) {
        let parent = Terminal.variable("TMPDIR") ?? "/tmp"
        var template = Array("\(parent)/broker-\(purpose)-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else {
            throw CommandFailure(
                "Cannot make a folder in \(parent).", kind: .inputOutput, advice: "TMPDIR names another place.")
        }
        path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    /// With all that is in it.
    func remove() {
        let (parent, name) = Paths.split(path)
        try? FileStorageBackend(root: parent).remove(name)
    }
}
