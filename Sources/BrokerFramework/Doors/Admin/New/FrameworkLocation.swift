/// Where a new package finds the framework: an absolute path, or a URL.
enum FrameworkLocation {
    /// - Parameter wish: what the user says; nil if nothing.
    /// - Throws: what to tell the user, where it is nowhere.
    static func find(_ wish: String?) throws(CommandFailure) -> String {
        if let wish = wish ?? Terminal.variable("BROKER_FRAMEWORK"), !wish.isEmpty { return try checked(wish) }
        if let checkout = ownPath.flatMap(checkout(around:)) { return checkout }
        throw CommandFailure(
            "Where the framework is, is not known: this executable does not lie in a checkout of it.", kind: .usage,
            advice: "Name its directory or its repository's URL: --framework /path/to/BrokerFramework.")
    }

    /// How a package names what lies beside it, so that it builds on other machines, too; as it is if it lies elsewhere.
    static func named(in package: String, _ framework: String) -> String {
        guard let slash = framework.lastIndex(of: "/"), let place = Paths.resolved(Paths.split(package).parent),
            place == framework[..<slash]
        else { return framework }
        return ".." + framework[slash...]
    }

    private static func checked(_ wish: String) throws(CommandFailure) -> String {
        // A scheme, or host:path as git has it.
        if wish.contains(":") { return wish }
        guard let path = Paths.resolved(wish), isFramework(path) else {
            throw CommandFailure(
                "There is no BrokerFramework in '\(wish)'.", kind: .notFound,
                advice: "--framework and BROKER_FRAMEWORK name the directory with its Package.swift, or a URL.")
        }
        return path
    }

    /// The framework's directory that a path leads through.
    static func checkout(around path: String) -> String? {
        Paths.folders(above: path).first(where: isFramework)
    }

    private static func isFramework(_ path: String) -> Bool {
        TextFile.read(path + "/Package.swift")?.contains("name: \"BrokerFramework\",") == true
    }

    private static var ownPath: String? {
        Paths.resolved("/proc/self/exe") ?? CommandLine.arguments.first.flatMap(Paths.resolved)
    }
}
