internal import BrokerCLibrary
internal import BrokerPluginAPI
internal import FileStorage
internal import NIOCore

/// Writes a package into a directory that is not there yet: all of it, or nothing.
enum PackageWriter {
    static func write(_ files: [PackageFile], to path: String) throws(CommandFailure) {
        let (parent, name) = Paths.split(path)
        guard !["", ".", ".."].contains(name) else {
            throw CommandFailure("'\(path)' cannot be the path of a new package.", kind: .usage)
        }
        guard access("\(parent)/\(name)", F_OK) != 0 else {
            throw CommandFailure(
                "'\(path)' is there already.", kind: .alreadyExists,
                advice: "Nothing was changed. Choose another name, or another place with --path.")
        }
        let storage = FileStorageBackend(root: parent)
        let draft = ".\(name).new"
        do throws(StorageError) {
            try storage.remove(draft)
            for file in files {
                try storage.file("\(draft)/\(file.path)").write(ByteBuffer(string: file.text), at: 0)
            }
            try storage.rename(draft, to: name)
        } catch {
            try? storage.remove(draft)
            throw CommandFailure("The package cannot be written: \(error.message).", kind: .inputOutput)
        }
    }
}
