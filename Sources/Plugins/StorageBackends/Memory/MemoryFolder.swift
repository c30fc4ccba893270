/// Files and folders by their names. A folder is there as long as a file is in it.
struct MemoryFolder {
    var files: [Substring: MemoryNode] = [:]
    var folders: [Substring: MemoryFolder] = [:]

    /// Hands `body` the folder in which a path ends, and the path's last name.
    mutating func at<Result>(_ path: Substring, _ body: (inout MemoryFolder, Substring) -> Result) -> Result {
        guard let slash = path.firstIndex(of: "/") else { return body(&self, path) }
        let name = path[..<slash]
        defer { if let left = folders[name], left.files.isEmpty, left.folders.isEmpty { folders[name] = nil } }
        return folders[name, default: MemoryFolder()].at(path[slash...].dropFirst(), body)
    }

    /// Takes out a file, or all in a folder, each with what follows `path` in its own.
    mutating func take(_ path: String) -> [(rest: String, node: MemoryNode)] {
        at(path[...]) { folder, name in
            folder.files.removeValue(forKey: name).map { [("", $0)] } ?? folder.folders.removeValue(forKey: name)?.all
                ?? []
        }
    }

    private var all: [(rest: String, node: MemoryNode)] {
        files.map { ("/\($0)", $1) } + folders.flatMap { name, folder in folder.all.map { ("/\(name)\($0)", $1) } }
    }
}
