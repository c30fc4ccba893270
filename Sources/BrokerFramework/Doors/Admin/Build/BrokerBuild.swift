internal import ArgumentParser
internal import BrokerPrimitives

/// What to build for.
enum BuildConfiguration: String, ExpressibleByArgument, CaseIterable {
    /// One static executable, optimized.
    case release
    /// Builds sooner, and needs the system's libraries.
    case debug

    /// What Swift is told; `Scripts/build-static.sh` has the same, and says why.
    var options: [String] {
        let common = [
            "-Xswiftc", "-enforce-exclusivity=unchecked",
            "-Xswiftc", "-Xfrontend", "-Xswiftc", "-disable-concrete-type-metadata-mangled-name-accessors",
        ]
        #if os(Linux)
            let linker = ["--eh-frame-hdr", "--wrap=__register_frame_info", "--wrap=__deregister_frame_info"]
            let standalone: [String] =
                ["-Xswiftc", "-static-executable"] + common + linker.flatMap { ["-Xlinker", $0] }
        #else
            let standalone = common
        #endif
        return ["-c", rawValue] + (self == .release ? standalone : [])
    }
}

/// Turns a `BrokerPackage` into an executable, with the Swift that is installed.
struct BrokerBuild {
    /// The package's folder.
    let folder: String
    /// Where Swift keeps what it has fetched and compiled.
    let scratch: String
    let configuration: BuildConfiguration
    /// What each command of Swift is told.
    let options: [String]

    func write(_ package: BrokerPackage) throws(CommandFailure) {
        for file in package.files { try TextFile.write(file.text, to: "\(folder)/\(file.path)") }
    }

    /// Fetches the packages that this one names, and reads their manifests.
    func dependencies() throws -> [PluginPackage] {
        let graph = try answer(
            ["show-dependencies", "--format", "json"], failure: "The packages cannot be fetched.",
            advice: "Of a repository that has no versions yet, name a branch: put @main behind the URL.")
        return try (JSONParser.parse(graph.utf8)["dependencies"]?.elements ?? []).map { package in
            let (identity, path) = (package["identity"]?.text ?? "", package["path"]?.text ?? "")
            let manifest = try answer(
                ["dump-package"], of: path, failure: "The manifest of '\(identity)' cannot be read.")
            return PluginPackage(identity: identity, manifest: try JSONParser.parse(manifest.utf8))
        }
    }

    /// Compiles targets of those packages, and finds the plug-ins in them, as `Module::Type`.
    func plugins(in targets: [String]) throws -> [String] {
        let graphs = try answer(
            [BrokerPackage.command] + targets, failure: "The plug-ins cannot be compiled.", advice: Self.libraries)
        return try graphs.split(separator: "\n").flatMap { path in
            SymbolGraph.plugins(in: try JSONParser.parse(try TextFile.bytes(String(path))))
        }
    }

    /// Gives the executable's path.
    func executable() throws -> String {
        try Self.run(
            command("build", of: folder) + ["--product", BrokerPackage.executable],
            failure: "The broker cannot be built.", advice: Self.libraries)
        return "\(scratch)/\(configuration.rawValue)/\(BrokerPackage.executable)"
    }

    /// What the executable tells of these plug-ins, which are `Module::Type`.
    func inventory(of executable: String, _ plugins: [String]) throws -> [JSONValue] {
        try Self.run(
            [executable, "plugins", "list", "--output", "json"], answer: answerFile,
            failure: "These plug-ins do not go together.",
            advice: "Leave a package out, or compose the broker yourself: 'broker new broker' begins one.")
        let types = Set(plugins.map { $0.replacing("::", with: ".") })
        return try TextFile.lines(of: try TextFile.bytes(answerFile)).map { try JSONParser.parse($0) }
            .filter { $0["type"]?.text.map(types.contains) == true }
    }

    /// Takes what a program prints.
    private var answerFile: String { folder + "/answer" }

    private static let libraries =
        "If a C library is missing: apt-get install zlib1g-dev liblz4-dev libzstd-dev libsnappy-dev pkg-config."

    private func command(_ tool: String, of path: String) -> [String] {
        ["swift", tool, "--package-path", path, "--scratch-path", scratch] + options
    }

    /// What a command of `swift package` prints.
    ///
    /// - Parameter path: another package than this one.
    private func answer(
        _ command: [String], of path: String? = nil, failure: String, advice: String? = nil
    ) throws -> String {
        try Self.run(
            self.command("package", of: path ?? folder) + command, answer: answerFile, failure: failure, advice: advice)
        return try TextFile.text(answerFile)
    }

    /// Runs a program, and shows what it says last while it does.
    ///
    /// - Parameter answer: the file that its standard output goes to.
    static func run(_ command: [String], answer: String? = nil, failure: String, advice: String? = nil) throws {
        var progress = Progress()
        let (said, code) = ChildProcess.run(command, answer: answer) { line in
            if !line.hasPrefix("warning: ") { progress.report(line) }
        }
        Progress.clear()
        try Interruption.check()
        guard let code else {
            throw CommandFailure(
                "There is no '\(command[0])' in PATH.", kind: .notFound,
                advice: "Install Swift 6.3 or newer: https://www.swift.org/install.")
        }
        guard code != 0 else { return }
        // What is wrong stands among hundreds of lines on what was done.
        let first = said.firstIndex { $0.lowercased().contains("error: ") } ?? 0
        let errors = said[first...].filter { !$0.hasPrefix("[") }
        throw CommandFailure(([failure] + errors).joined(separator: "\n"), advice: advice)
    }
}
