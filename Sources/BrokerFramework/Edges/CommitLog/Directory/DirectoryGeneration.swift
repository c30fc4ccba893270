internal import BrokerPluginAPI

/// An empty file that gets another name at each start and stop, so that a copy which is unpacked over its directory leaves two.
/// Nothing else shows that, though logs have holes where the copy's last segments have replaced full ones, and are ahead of the metadata.
struct DirectoryGeneration {
    static let prefix = "generation-"

    /// Nil while there is no file.
    private var number: UInt32?

    /// - Throws: if there are several.
    init(among entries: [StorageEntry]) throws(StorageError) {
        let numbers = entries.filter { !$0.isDirectory && $0.name.hasPrefix(Self.prefix) }
            .compactMap { UInt32($0.name.dropFirst(Self.prefix.count)) }
        guard numbers.count <= 1 else {
            throw StorageError(
                .failed,
                "it has files of different times, as when a copy is put over a directory (rsync without --delete). Move it away, and put "
                    + "one copy into an empty directory. If there is no other, delete \(Self.prefix)* to start all the same; records may be lost then"
            )
        }
        number = numbers.first
    }

    /// Renames the file, or makes it. Stays as it is where the disk has no room for that.
    func advanced(in storage: any StorageBackend) -> Self {
        var next = self
        next.number = (number ?? 0) &+ 1
        let file = storage.file(next.name)
        defer { file.close() }
        return (try? number == nil ? file.truncate(to: 0) : storage.rename(name, to: next.name)) == nil ? self : next
    }

    private var name: String { "\(Self.prefix)\(number ?? 0)" }
}
