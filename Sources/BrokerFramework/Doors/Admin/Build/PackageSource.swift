internal import ArgumentParser

/// A package as users name it: a folder, or a repository's URL, with a version of it behind an `@`.
struct PackageSource: ExpressibleByArgument, Hashable, Sendable {
    /// A path, or a URL.
    let place: String
    /// A version, a branch or a revision of a repository; nil for the newest version.
    let version: String?

    init(argument: String) {
        // As git has it: https://host/path, or user@host:path. What stands before the path may have an @ of its own.
        let host = argument.firstRange(of: "://")?.upperBound ?? argument.startIndex
        let path = argument[host...].firstIndex(of: host == argument.startIndex ? ":" : "/")
        let separator = path.flatMap { argument[$0...].firstIndex(of: "@") }
        place = String(argument[..<(separator ?? argument.endIndex)])
        version = separator.map { String(argument[argument.index(after: $0)...]) }
    }

    /// The folder; nil for a repository.
    var folder: String? { place.contains(":") ? nil : place }

    /// As a manifest lists it among its dependencies.
    func dependency() throws(CommandFailure) -> String {
        guard let folder else { return ".package(url: \(PackageTemplate.literal(place)), \(requirement))" }
        guard let path = Paths.resolved(folder), TextFile.read(path + "/Package.swift") != nil else {
            throw CommandFailure(
                "There is no package in '\(folder)'.", kind: .notFound,
                advice: "Name a folder with a Package.swift, or a repository as "
                    + "https://github.com/acme/vip-by-region@1.2.0.")
        }
        return ".package(path: \(PackageTemplate.literal(path)))"
    }

    private var requirement: String {
        guard let version else { return #""0.0.0"..<"1000.0.0""# }
        // Tags may have a v before the version, which is no part of it.
        if let number = version.wholeMatch(of: /v?(\d+\.\d+\.\d+([-+].+)?)/) { return #"exact: "\#(number.1)""# }
        let isRevision = version.count == 40 && version.allSatisfy(\.isHexDigit)
        return (isRevision ? "revision: " : "branch: ") + PackageTemplate.literal(version)
    }
}
