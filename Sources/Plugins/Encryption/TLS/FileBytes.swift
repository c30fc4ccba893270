import BrokerPluginAPI

#if canImport(Glibc)
    import Glibc
#else
    import Darwin
#endif

/// Reads small files.
enum FileBytes {
    private static let maximumByteCount = 16 << 20

    /// - Throws: why it cannot be read, with the config that names it.
    static func read(_ path: String, for config: String) throws(PluginError) -> [UInt8] {
        func unreadable(_ code: Int32) -> PluginError {
            let name = path.contains("-----BEGIN") ? "PEM text in place of a path" : path
            return .reject("\(config) names \(name), which cannot be read: \(String(cString: strerror(code))).")
        }
        guard let file = fopen(path, "rb") else { throw unreadable(errno) }
        defer { fclose(file) }
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 64 << 10)
        while true {
            let count = fread(&buffer, 1, buffer.count, file)
            guard ferror(file) == 0 else { throw unreadable(errno) }
            guard count > 0 else { return bytes }
            bytes += buffer[..<count]
            guard bytes.count <= maximumByteCount else { throw .reject("\(path) is too large for \(config).") }
        }
    }
}
