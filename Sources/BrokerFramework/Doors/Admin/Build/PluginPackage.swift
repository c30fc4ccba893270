import BrokerPrimitives

/// What the manifest of a package says, as far as a broker with its plug-ins needs it.
struct PluginPackage: Hashable, Sendable {
    struct Library: Hashable, Sendable {
        var name: String
        var targets: [String]
    }

    /// What SwiftPM calls the package.
    let identity: String
    let libraries: [Library]
    /// The framework as a manifest lists it among its dependencies; nil if the package does without.
    let framework: String?

    /// - Parameter manifest: what `swift package dump-package` says.
    init(identity: String, manifest: JSONValue) {
        self.identity = identity
        libraries = (manifest["products"]?.elements ?? []).compactMap { product in
            guard let name = product["name"]?.text, product["type"]?["library"] != nil else { return nil }
            return Library(name: name, targets: product["targets"]?.elements.compactMap(\.text) ?? [])
        }
        framework = manifest["dependencies"]?.elements.lazy.compactMap(Self.framework).first
    }

    var targets: [String] { libraries.flatMap(\.targets) }

    /// Whether a type, as `Module::Type`, is in one of its libraries.
    func declares(_ type: String) -> Bool {
        // Modules have names that Swift can write.
        targets.contains { type.hasPrefix($0.replacing("-", with: "_") + "::") }
    }

    var hasNoPlugin: CommandFailure {
        CommandFailure(
            "There is no plug-in in '\(identity)'.", kind: .notFound,
            advice:
                "A plug-in is a public type that conforms to Plugin, in a library that the package has as a product.")
    }

    private static func framework(_ dependency: JSONValue) -> String? {
        let name = "BrokerFramework"
        if let folder = dependency["fileSystem"]?.elements.first, let path = folder["path"]?.text {
            let called = folder["nameForTargetDependencyResolutionOnly"]?.text ?? folder["identity"]?.text
            guard called?.lowercased() == name.lowercased() else { return nil }
            return ".package(name: \"\(name)\", path: \(PackageTemplate.literal(path)))"
        }
        guard let repository = dependency["sourceControl"]?.elements.first,
            repository["identity"]?.text == name.lowercased(), let location = repository["location"],
            let url = location["remote"]?.elements.first?["urlString"]?.text ?? location["local"]?.elements.first?.text,
            let requirement = repository["requirement"].flatMap(requirement)
        else { return nil }
        return ".package(url: \(PackageTemplate.literal(url)), \(requirement))"
    }

    private static func requirement(_ json: JSONValue) -> String? {
        if let range = json["range"]?.elements.first, let from = range["lowerBound"]?.text,
            let end = range["upperBound"]?.text
        {
            return "\"\(from)\"..<\"\(end)\""
        }
        return ["exact", "branch", "revision"].lazy.compactMap { word in
            json[word]?.elements.first?.text.map { "\(word): \(PackageTemplate.literal($0))" }
        }.first
    }
}
