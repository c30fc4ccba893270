import Foundation

/// `ProtocolGenerator SCHEMAS OUTPUT` writes the messages, and says which files have changed.
@main
struct ProtocolGenerator {
    static func main() throws {
        let arguments = Array(CommandLine.arguments.dropFirst())
        guard arguments.count == 2 else {
            FileHandle.standardError.write(Data("usage: ProtocolGenerator SCHEMAS OUTPUT\n".utf8))
            exit(2)
        }
        let output = URL(fileURLWithPath: arguments[1], isDirectory: true)
        let files = try Generator(readingSchemasIn: URL(fileURLWithPath: arguments[0], isDirectory: true)).files()
        for path in (try? FileManager.default.subpathsOfDirectory(atPath: output.path)) ?? []
        where path.hasSuffix(".swift") && files[path] == nil {
            print(path)
            try FileManager.default.removeItem(at: output.appendingPathComponent(path))
        }
        for (path, text) in files.sorted(by: { $0.key < $1.key }) {
            let url = output.appendingPathComponent(path)
            if let old = try? String(contentsOf: url, encoding: .utf8), old == text { continue }
            print(path)
            try FileManager.default.createDirectory(
                at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
            try text.write(to: url, atomically: true, encoding: .utf8)
        }
    }
}
