import ArgumentParser
import BrokerCLibrary
import BrokerPrimitives

/// `build`.
struct BuildCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "build", abstract: "Build a broker with plug-ins of other packages in it.",
        discussion: """
            The result is one executable with the whole command line, the built-in plug-ins, and all that are in the \
            packages' libraries. A plug-in with the kind and the name of a built-in one takes its place.

            Swift 6.3 must be installed. The framework comes from where the plug-ins' packages have it from, unless \
            BROKER_FRAMEWORK names another place to packages that 'broker new' has written. The first build takes some \
            minutes; one that finds what an earlier one has compiled, in the folder that --scratch-path names, takes less.

            EXAMPLES
              broker build --with https://github.com/acme/vip-by-region@1.2.0
              broker build --with ../vip-by-region --with ../keep-newest --out acme-broker
              broker build --with ../vip-by-region --scratch-path ~/.cache/broker-build
              broker build --with git@github.com:acme/team-rules.git@main
            """)

    @Option(
        name: .customLong("with"),
        help: ArgumentHelp(
            "A package of plug-ins: its folder, or its repository's URL with @ and a version, a branch or a commit behind it; without these the newest version. May be repeated.",
            valueName: "package"), completion: .directory)
    var packages: [PackageSource]
    @Option(help: ArgumentHelp("The executable to write.", valueName: "path"), completion: .file())
    var out = "custom-broker"
    @Option(
        name: .customLong("configuration"),
        help: "release for one static file, or debug for one that is built sooner, to try a plug-in.")
    var buildConfiguration = BuildConfiguration.release
    @Option(
        help: ArgumentHelp("Where to keep what is compiled; nowhere if left out.", valueName: "path"),
        completion: .directory)
    var scratchPath: String?
    @Option var output: OutputFormat = .text
    @Argument(
        parsing: .postTerminator,
        help: ArgumentHelp("Behind --, options that each command of Swift is to have, too.", valueName: "swift-option"))
    var swiftOptions: [String] = []

    /// What would come to nothing after minutes is refused at once.
    func validate() throws {
        let folder = out.lastIndex(of: "/").map { String(out[...$0]) } ?? "."
        guard access(folder, W_OK) == 0 else {
            throw ValidationError("Nothing can be written to the folder '\(folder)'.")
        }
        guard access(out + "/", F_OK) != 0 else { throw ValidationError("'\(out)' is a folder.") }
    }

    func run() async throws {
        var package = BrokerPackage(dependencies: try packages.map { try $0.dependency() })
        Interruption.listen()
        let place = try TemporaryDirectory(for: "build")
        defer { place.remove() }
        let folder = "\(place.path)/broker-build"
        try PackageWriter.write(package.files + versions, to: folder)
        let build = BrokerBuild(
            folder: folder, scratch: scratchPath ?? folder + "/.build", configuration: buildConfiguration,
            options: buildConfiguration.options + swiftOptions)

        Output.note("Fetching the packages.")
        let found = try build.dependencies()
        try package.add(found)
        try build.write(package)
        Output.note("Compiling the plug-ins.")
        package.plugins = try build.plugins(in: found.flatMap(\.targets))
        for other in found where !package.plugins.contains(where: other.declares) { throw other.hasNoPlugin }
        try build.write(package)
        Output.note("Building the broker, which may take some minutes.")
        let executable = try build.executable()
        let inventory = try build.inventory(of: executable, package.plugins)
        // Puts another file in the place of an old one, which may be running.
        let install = ["install"] + (buildConfiguration == .release ? ["-s"] : [])
        try BrokerBuild.run(install + [executable, out], failure: "'\(out)' cannot be written.")
        tell(inventory)
    }

    /// The versions of other packages that a local one was last built with: they are known to work.
    private var versions: [PackageFile] {
        let file = "Package.resolved"
        let texts = packages.lazy.compactMap { $0.folder.flatMap { TextFile.read("\($0)/\(file)") } }
        return texts.first.map { [PackageFile(path: file, text: $0)] } ?? []
    }

    /// - Parameter plugins: as `plugins list` tells of them.
    private func tell(_ plugins: [JSONValue]) {
        let program = NextSteps.quoted(out.contains("/") ? out : "./" + out)
        let next = NextSteps(
            steps: [("\(program) start --data ./data", "starts it")]
                + plugins.compactMap { $0["name"]?.text }.map { ("\(program) plugins describe \($0)", "how to use it") }
        )
        let json: JSONValue = ["path": out, "plugins": plugins, "next": next]
        output.write(json: [json]) { answer in
            answer.line("Wrote \(out). Beside the built-in plug-ins, or in their place, it has:")
            answer.line("")
            answer.table(plugins, ["KIND", "NAME", "WHAT IT DOES"], indent: 2) { plugin in
                [plugin["kind"]?.text, plugin["name"]?.text, plugin["summary"]?.text]
            }
            next.write(to: &answer)
        }
    }
}
