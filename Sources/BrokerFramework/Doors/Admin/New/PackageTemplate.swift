internal import BrokerPluginAPI
internal import BrokerRuntime

/// A text file of a package.
struct PackageFile: Hashable, Sendable {
    /// Relative to the package.
    var path: String
    var text: String
}

/// A whole package to begin with, as it stands in `Templates/`.
struct PackageTemplate: Sendable {
    /// The name that another is put in the place of, wherever it occurs.
    var name: PackageName
    /// What stands behind the name in that of the template's main type, so that the type is taken for no other.
    var typeSuffix: String
    var files: [PackageFile]

    /// The one in a folder of `Templates/`, whose main type is `type` with `suffix` behind it.
    private static func template(_ folder: String, name: String, type: String, suffix: String) -> PackageTemplate {
        let files = EmbeddedFiles.texts(in: "Templates/\(folder)").map { PackageFile(path: $0.path, text: $0.text) }
        return PackageTemplate(name: PackageName(text: name, typeName: type), typeSuffix: suffix, files: files)
    }

    /// A broker with plug-ins of its own.
    static let broker = template("CustomBroker", name: "shop", type: "Shop", suffix: "Broker")

    /// A plug-in of that kind; nil where there is none to begin with.
    static func plugin(_ kind: PluginKind) -> PackageTemplate? { plugins[kind] }

    /// The kinds that have a template.
    static let kinds = plugins.keys.sorted()

    private static let plugins: [PluginKind: PackageTemplate] = [
        .partitioner: template("PartitionerPlugin", name: "regional-vip", type: "RegionalVIP", suffix: "Partitioner"),
        .cleanupPolicy: template("CleanupPolicyPlugin", name: "keep-last", type: "KeepLast", suffix: "Policy"),
        .recordInterceptor: template(
            "InterceptorPlugin", name: "origin-stamp", type: "OriginStamp", suffix: "Interceptor"),
        .codec: template("CodecPlugin", name: "quick-gzip", type: "QuickGzip", suffix: "Codec"),
        .authorizer: template("AuthorizerPlugin", name: "rules-file", type: "RulesFile", suffix: "Authorizer"),
        .storage: template("StoragePlugin", name: "one-file", type: "OneFile", suffix: "Storage"),
    ]

    /// The name, if a package can be made of this template under it.
    ///
    /// - Throws: what to tell the user whose name it cannot be.
    func checked(_ text: String) throws(CommandFailure) -> PackageName {
        let name = try PackageName(text)
        // The type, and the module that it is in.
        if let taken = [typeSuffix, "Plugin"].map({ name.typeName + $0 }).first(where: Self.taken.contains) {
            throw CommandFailure(
                "\(taken) is something else already, in the framework.", kind: .usage,
                advice: "Choose a name that says more: 'my-\(text)', for example.")
        }
        return name
    }

    /// What can be meant beside a template's main type: types and modules of the framework that end as such types do.
    private static let taken: Set<String> = [
        "AclAuthorizer", "BackgroundPlugin", "CleanupPolicy", "CompactPolicy", "CompressionCodec", "ContextualPlugin",
        "DefaultBroker", "DefaultPlugins", "DeletePolicy", "ExplainablePartitioner", "FileStorage", "GzipCodec",
        "KeyHashPartitioner", "LZ4Codec", "MemoryStorage", "QuotaPolicy", "RecordCleanupPolicy", "RecordInterceptor",
        "RoundRobinPartitioner", "SnappyCodec", "StickyPartitioner", "TopicPolicy", "ZstdCodec",
    ]

    /// The files under another name, for a framework that is elsewhere.
    ///
    /// The template's name gives way to `name` in both of its spellings, in paths and texts; in `Package.swift` the
    /// framework's location gives way to `framework`, a path or a URL. Nothing else changes.
    func files(named name: PackageName, framework: String) -> [PackageFile] {
        files.map { file in
            var text = renamed(file.text, name)
            if file.path == "Package.swift" {
                text = text.replacing(#""../..""#, with: Self.literal(framework))
            }
            return PackageFile(path: renamed(file.path, name), text: text)
        }
    }

    private func renamed(_ text: String, _ name: PackageName) -> String {
        text.replacing(self.name.text, with: name.text).replacing(self.name.typeName, with: name.typeName)
    }

    /// As Swift writes it.
    static func literal(_ text: String) -> String {
        "\"" + text.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"") + "\""
    }
}
