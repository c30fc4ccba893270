internal import BrokerPluginAPI

/// An empty file that gets another name at each start and checkpoint, so that a copy which is unpacked over its directory leaves two.
/// Nothing else shows that, though logs have holes where the copy's last segments have replaced full ones, and are ahead of the metadata.
struct DirectoryGeneration {
    /// With a dash it would be a partition's name.
    static let prefix = "generation."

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

    /// Renames the file, or makes it. Does without where the disk has no room for that.
    mutating func advance(in storage: any StorageBackend) throws(StorageError) {
        let next = (number ?? 0) &+ 1
        let name = "\(Self.prefix)\(next)"
        do throws(StorageError) {
            if let number {
                try storage.rename("\(Self.prefix)\(number)", to: name)
            } else {
                try storage.makeEmpty(name)
            }
            number = next
        } catch {
            // One that is gone is made at the next start: a rename that seemed to fail may have been done.
            guard error.passes || error.code == .notFound else { throw error }
        }
    }
}
