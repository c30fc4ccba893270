import BrokerPrimitives

/// A file system in two images: what processes see, and what has been made durable.
struct Disk: Sendable {
    struct Inode: Sendable {
        var volatile: [UInt8] = []
        var durable: [UInt8] = []
        /// What a failed synchronization left unwritten: nobody writes it any more, unless it is written anew.
        var givenUp = RangeSet<Int>()

        mutating func giveUp() { givenUp = RangeSet(volatile.indices) }

        mutating func synchronize() {
            let old = durable
            durable = volatile
            for index in givenUp.ranges.joined() { durable[index] = index < old.count ? old[index] : 0 }
        }
    }

    enum Change: Sendable {
        case create(String, inode: Int)
        case rename(String, String)
        case remove(String)

        /// The same change in a directory that has another name.
        func moved(from old: String, to new: String) -> Change {
            func path(_ path: String) -> String { path.hasPrefix(old) ? new + path.dropFirst(old.count) : path }
            return switch self {
            case .create(let name, let inode): .create(path(name), inode: inode)
            case .rename(let from, let to): .rename(path(from), path(to))
            case .remove(let name): .remove(path(name))
            }
        }

        /// What there is afterwards that was not there before.
        var created: String? {
            switch self {
            case .create(let path, _), .rename(_, let path): path
            case .remove: nil
            }
        }

        /// The directory whose entries change; renames stay within one.
        var directory: String {
            switch self {
            case .create(let path, _), .rename(let path, _), .remove(let path): Disk.parent(of: path)
            }
        }
    }

    var inodes: [Inode] = []
    /// What each path names: an inode, or −1 for a directory.
    var names: [String: Int] = [:]
    private var durableNames: [String: Int] = [:]
    /// What the durable image lacks, oldest first, and whether it will be there as soon as its directory is.
    private var pending: [(change: Change, isSecured: Bool)] = []
    var locks: Set<String> = []
    var calls = 0
    var looks = 0
    var hasFailed = false
    var fault: CrashStorage.Fault?

    /// Whether a directory that is full has to grow for one more, or longer, name.
    var hasNoRoomForNames: Bool {
        if case .full(let first) = fault { (calls - first) % 2 == 0 } else { false }
    }

    static func parent(of path: String) -> String { path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "" }

    func inode(_ path: String) -> Inode? { names[path].flatMap { $0 >= 0 ? inodes[$0] : nil } }

    mutating func apply(_ change: Change) {
        // What is pending in a directory goes where it goes, and not into another that takes its name.
        if case .rename(let old, let new) = change, names[old] ?? 0 < 0 {
            pending = pending.map { ($0.change.moved(from: old + "/", to: new + "/"), $0.isSecured) }
        }
        if case .remove(let path) = change { pending.removeAll { Self.isWithin($0.change.directory, [path]) } }
        Self.apply(change, to: &names)
        pending.append((change, false))
    }

    /// A directory and those that it lies in, innermost first, without the root.
    private static func upwards(from directory: String) -> some Sequence<String> {
        sequence(first: directory, next: parent(of:)).lazy.prefix { !$0.isEmpty }
    }

    private static func isWithin(_ directory: String, _ others: Set<String>) -> Bool {
        upwards(from: directory).contains(where: others.contains)
    }

    private static func apply(_ change: Change, to names: inout [String: Int]) {
        switch change {
        case .create(let path, let inode): names[path] = inode
        case .remove(let path):
            for name in names.keys where name == path || name.hasPrefix(path + "/") { names[name] = nil }
        case .rename(let old, let new):
            let moved = names.filter { $0.key == old || $0.key.hasPrefix(old + "/") }
            for name in moved.keys { names[name] = nil }
            for (name, inode) in moved { names[new + name.dropFirst(old.count)] = inode }
        }
    }

    /// The durable image takes over the changes of one directory's entries, once it has the directory itself.
    mutating func makeDurable(_ directory: String) {
        let all = exchange(&pending, with: [])
        var missing: Set<String> = []
        for (change, wasSecured) in all {
            let isSecured = wasSecured || change.directory == directory
            if isSecured, !Self.isWithin(change.directory, missing) {
                Self.apply(change, to: &durableNames)
            } else {
                pending.append((change, isSecured))
                if let path = change.created { missing.insert(path) }
            }
        }
    }

    mutating func makeAllDurable() {
        for number in inodes.indices { inodes[number].synchronize() }
        durableNames = names
        pending = []
    }

    mutating func write(_ bytes: ArraySlice<UInt8>, to path: String, at offset: Int) {
        let number = makeInode(path)
        let end = offset + bytes.count
        if inodes[number].volatile.count < end { resize(path, to: end) }
        inodes[number].volatile.replaceSubrange(offset..<end, with: bytes)
        inodes[number].givenUp.remove(contentsOf: offset..<end)
    }

    mutating func resize(_ path: String, to size: Int) {
        let number = makeInode(path)
        let now = inodes[number].volatile.count
        if size < now {
            inodes[number].volatile.removeSubrange(size...)
            inodes[number].givenUp.remove(contentsOf: size..<now)
        } else {
            inodes[number].volatile += [UInt8](repeating: 0, count: size - now)
        }
    }

    private mutating func makeInode(_ path: String) -> Int {
        if let number = names[path] { return number }
        let directories = Self.upwards(from: Self.parent(of: path)).prefix { names[$0] == nil }
        for directory in directories.reversed() { apply(.create(directory, inode: -1)) }
        inodes.append(Inode())
        apply(.create(path, inode: inodes.count - 1))
        return inodes.count - 1
    }

    // MARK: Images

    /// A disk on which all of this is durable.
    private static func image(contents: [[UInt8]], names: [String: Int]) -> Disk {
        Disk(inodes: contents.map { Inode(volatile: $0, durable: $0) }, names: names, durableNames: names)
    }

    func asDurable() -> Disk { Self.image(contents: inodes.map(\.volatile), names: names) }

    func afterCrash(using generator: inout SeededChance) -> Disk {
        let contents = inodes.map { Self.torn($0, using: &generator) }
        var names = durableNames
        // Of each directory's changes a prefix has arrived, as with a journal.
        var kept: [String: Int] = [:]
        for directory in Set(pending.map(\.change.directory)).sorted() {
            let changes = pending.filter { $0.change.directory == directory }
            kept[directory] = generator.number(changes.count(where: \.isSecured)...changes.count)
        }
        var missing: Set<String> = []
        for (change, _) in pending {
            guard let left = kept[change.directory], left > 0, !Self.isWithin(change.directory, missing) else {
                if let path = change.created { missing.insert(path) }
                continue
            }
            kept[change.directory] = left - 1
            if case .rename(let old, _) = change, names[old] == nil { continue }
            Self.apply(change, to: &names)
        }
        // What lies in a directory that is lost is lost.
        let reachable = names.filter { Self.upwards(from: Self.parent(of: $0.key)).allSatisfy { names[$0] != nil } }
        return Self.image(contents: contents, names: reachable)
    }

    private static func torn(_ inode: Inode, using generator: inout SeededChance) -> [UInt8] {
        let (old, new) = (inode.durable, inode.volatile)
        if old == new { return old }
        let sector = 512
        // Cutting a file is one change of its size, which a journal keeps whole.
        let isCut = old.starts(with: new)
        let mode = generator.number(0...(isCut ? 1 : 3))
        if mode == 0 { return old }
        if mode == 1 { return new }
        let size = generator.number(min(old.count, new.count)...max(old.count, new.count))
        var result = [UInt8](repeating: 0, count: size)
        for start in stride(from: 0, to: size, by: sector) {
            let source = generator.number(0...1) == 0 ? old : new
            for index in start..<min(start + sector, size) where index < source.count { result[index] = source[index] }
            // A byte that was being written may be neither; those beside it are as they were.
            let index = generator.number(start...min(start + sector, size) - 1)
            guard generator.number(0...4) == 0, index < new.count, index >= old.count || old[index] != new[index] else {
                continue
            }
            result[index] ^= 1 << generator.number(0...7)
        }
        return result
    }
}
