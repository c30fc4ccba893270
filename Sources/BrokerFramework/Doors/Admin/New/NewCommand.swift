import ArgumentParser
import BrokerPrimitives

/// `new`: packages to begin with.
struct NewCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "new", abstract: "Write a package for a broker or a plug-in of your own.",
        discussion: """
            The package builds at once, has a test that sits the plug-in's exam, and a README that leads from there to \
            a plug-in of yours in a broker of yours.

            EXAMPLES
              broker new broker shop
              broker new plugin partitioner vip-by-region
              broker new plugin cleanup-policy keep-newest --path ~/src/keep-newest
            """,
        subcommands: [NewBrokerCommand.self, NewPluginCommand.self])
}

/// What all of the commands that write packages take.
struct NewPackageOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Where to write it: a directory that is not there yet; ./NAME if left out.", valueName: "path"),
        completion: .directory)
    var path: String?
    @Option(
        help: ArgumentHelp(
            "Where the framework is: its directory or its repository's URL. If left out: BROKER_FRAMEWORK, or the checkout that this executable lies in.",
            valueName: "path-or-url"), completion: .directory)
    var framework: String?
    @Option var output: OutputFormat = .text

    /// Writes the template under that name, and says what to do next.
    ///
    /// - Parameters:
    ///   - what: what it is, in a sentence.
    ///   - next: the commands that follow `cd`, each with a word on what it does.
    func write(
        _ template: PackageTemplate, named name: PackageName, what: String, kind: String,
        next: [(command: String, purpose: String)]
    ) throws {
        let path = path ?? name.text
        let framework = FrameworkLocation.named(in: path, try FrameworkLocation.find(framework))
        let files = template.files(named: name, framework: framework)
        try PackageWriter.write(files, to: path)
        let next = NextSteps(steps: [("cd \(NextSteps.quoted(path))", "")] + next)
        let json: JSONValue = [
            "path": path, "kind": kind, "name": name.text, "type": name.typeName + template.typeSuffix,
            "files": files.map(\.path), "next": next,
        ]
        output.write(json: [json]) { out in
            out.line("Wrote \(what) to \(path). Next:")
            next.write(to: &out)
        }
    }
}
