/// What the folders of the framework promise. Which module uses which is written in `Package.swift` alone, and the build
/// holds every import against it.
enum ModuleTable {
    /// The folders in `Sources/BrokerFramework`, each with those whose modules it may use beside its own.
    static let layers: [String: Set<String>] = [
        "Values": [],
        "Cores": ["Values"],
        "Edges": ["Values"],
        "Shell": ["Values", "Cores", "Edges"],
        "Doors": ["Values", "Cores", "Edges", "Shell"],
        "Tools": ["Values", "Cores", "Edges"],
    ]

    /// The layers without locks, clocks, files, sockets and loggers.
    static let pureLayers: Set<String> = ["Values", "Cores"]

    /// What those may use beside the framework's own modules.
    static let pureLibraries: Set<String> = ["NIOCore", "HashTreeCollections", "HeapModule", "OrderedCollections"]

    /// Where Foundation may be used, and why.
    static let foundation = [
        "Sources/BrokerFramework/Tools/ProtocolGenerator/": "a tool that is run by hand and reads files",
        "Sources/BrokerFramework/Doors/Admin/JSON/": "base64, in a module that has Foundation from ArgumentParser",
        "Sources/Plugins/Encryption/TLS/": "base64, in a module that has Foundation's Data from swift-crypto",
        "Sources/Plugins/SASLMechanisms/OAuthBearer/":
            "JSON and files, in a module that has Foundation from its libraries",
        "Sources/Plugins/SASLMechanisms/Scram/": "base64, in a module that has Foundation's Data from swift-crypto",
    ]

    /// What a plug-in may use of the framework.
    static let plugin: Set<String> = ["BrokerPluginAPI", "BrokerModel", "BrokerPrimitives"]

    /// What the reference broker may use of the framework: what any user has.
    static let defaultBroker: Set<String> = ["BrokerAdmin", "BrokerPluginAPI", "BrokerTLS"]
}
