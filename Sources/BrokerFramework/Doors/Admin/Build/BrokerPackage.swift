/// The package of a broker with the plug-ins of other packages, as far as these are known.
struct BrokerPackage: Hashable, Sendable {
    /// The name of its executable.
    static let executable = "CustomBroker"
    /// The command of its own that names modules' symbol graphs.
    static let command = "symbol-graphs"
    /// Those of the reference broker: who writes no code could not add encryption and logins.
    private static let ownLibraries = ["BrokerFramework", "BrokerTLS", "SASLOAuthBearer", "SASLScram"]

    /// As the manifest lists them.
    var dependencies: [String]
    /// The libraries that the plug-ins are in, as the manifest lists them.
    var libraries: [String] = []
    /// The plug-ins, as `Module::Type`.
    var plugins: [String] = []

    /// Takes in the libraries of the packages that it depends on, and the framework that these are written for.
    mutating func add(_ packages: [PluginPackage]) throws(CommandFailure) {
        for package in packages {
            guard package.framework != nil, !package.libraries.isEmpty else { throw package.hasNoPlugin }
            libraries += package.libraries.map { Self.product($0.name, of: package.identity) }
        }
        guard let framework = packages.first?.framework else { return }
        dependencies.append(framework)
        libraries += Self.ownLibraries.map { Self.product($0, of: "BrokerFramework") }
    }

    private static func product(_ name: String, of package: String) -> String {
        ".product(name: \(PackageTemplate.literal(name)), package: \(PackageTemplate.literal(package)))"
    }

    var files: [PackageFile] {
        [
            PackageFile(path: "Package.swift", text: manifest),
            PackageFile(path: "Sources/\(Self.executable)/\(Self.executable).swift", text: main),
            PackageFile(path: "Plugins/SymbolGraphs/SymbolGraphs.swift", text: Self.symbolGraphs),
        ]
    }

    private var manifest: String {
        """
        // swift-tools-version: 6.2
        import PackageDescription

        let package = Package(
            name: "custom-broker",
            platforms: [.macOS(.v15)],
            dependencies: [
        \(Self.lines(dependencies.map { $0 + "," }, indentation: 8))
            ],
            targets: [
                .executableTarget(
                    name: "\(Self.executable)",
                    dependencies: [
        \(Self.lines(libraries.map { $0 + "," }, indentation: 16))
                    ]),
                .plugin(
                    name: "SymbolGraphs",
                    capability: .command(intent: .custom(verb: "\(Self.command)", description: "Names symbol graphs."))),
            ],
            swiftLanguageModes: [.v6]
        )

        """
    }

    private var main: String {
        let modules = Self.ownLibraries + Set(plugins.map { String($0.prefix { $0 != ":" }) }).sorted()
        return """
            \(Self.lines(modules.map { "import \($0)" }, indentation: 0))

            @main
            struct \(Self.executable): BrokerComposition {
                static var builtIn: Extend {
                    Extend(DefaultPlugins()) {
                        Use(BrokerTLS::TLS.self)
                        Use(SASLOAuthBearer::OAuthBearer.self)
                        Use(SASLScram::ScramSHA256.self)
                        Use(SASLScram::ScramSHA512.self)
                    }
                }

                static var plugins: [any PluginComponent] {
                    Extend(builtIn) {
            \(Self.lines(plugins.map { "Use(\($0).self)" }, indentation: 12))
                    }
                }
            }

            """
    }

    /// SwiftPM gives symbol graphs of other packages' modules to such commands alone.
    private static let symbolGraphs = """
        import PackagePlugin

        @main
        struct SymbolGraphs: CommandPlugin {
            func performCommand(context: PluginContext, arguments: [String]) async throws {
                let options = PackageManager.SymbolGraphOptions(
                    minimumAccessLevel: .public, includeSynthesized: false, includeSPI: false)
                for target in context.package.dependencies.flatMap(\\.package.targets) {
                    guard arguments.contains(target.name), let module = target as? SwiftSourceModuleTarget else { continue }
                    let folder = try packageManager.getSymbolGraph(for: target, options: options).directoryURL
                    print(folder.appending(path: "\\(module.moduleName).symbols.json").path)
                }
            }
        }

        """

    private static func lines(_ lines: [String], indentation: Int) -> String {
        lines.map { String(repeating: " ", count: indentation) + $0 }.joined(separator: "\n")
    }
}
