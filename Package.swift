// swift-tools-version: 6.2
import PackageDescription

/// What every target of ours is compiled with. Warnings are errors; imports are internal unless they
/// appear in a signature; existential types are spelled out.
let strict: [SwiftSetting] = [
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .treatAllWarnings(as: .error),
]

let collections: Target.Dependency = .product(name: "HashTreeCollections", package: "swift-collections")
let deque: Target.Dependency = .product(name: "DequeModule", package: "swift-collections")
let heap: Target.Dependency = .product(name: "HeapModule", package: "swift-collections")
let orderedCollections: Target.Dependency = .product(name: "OrderedCollections", package: "swift-collections")
let metrics: Target.Dependency = .product(name: "CoreMetrics", package: "swift-metrics")
let logging: Target.Dependency = .product(name: "Logging", package: "swift-log")
let nioConcurrency: Target.Dependency = .product(name: "NIOConcurrencyHelpers", package: "swift-nio")
let nioPosix: Target.Dependency = .product(name: "NIOPosix", package: "swift-nio")
let argumentParser: Target.Dependency = .product(name: "ArgumentParser", package: "swift-argument-parser")
let signals: Target.Dependency = .product(name: "UnixSignals", package: "swift-service-lifecycle")
let nioCore: Target.Dependency = .product(name: "NIOCore", package: "swift-nio")
let nioHTTP1: Target.Dependency = .product(name: "NIOHTTP1", package: "swift-nio")
let nioWebSocket: Target.Dependency = .product(name: "NIOWebSocket", package: "swift-nio")
let nioEmbedded: Target.Dependency = .product(name: "NIOEmbedded", package: "swift-nio")
let nioTLS: Target.Dependency = .product(name: "NIOTLS", package: "swift-nio")
let nioSSL: Target.Dependency = .product(name: "NIOSSL", package: "swift-nio-ssl")
let crypto: [Target.Dependency] = [
    .product(name: "Crypto", package: "swift-crypto"), .product(name: "CryptoExtras", package: "swift-crypto"),
]
let jwt: Target.Dependency = .product(name: "JWTKit", package: "jwt-kit")
let asn1: Target.Dependency = .product(name: "SwiftASN1", package: "swift-asn1")

/// A module of the framework: the folder `Layer/Name` is module `BrokerName`, or `CBrokerName` if it is in C.
func framework(
    _ folder: String, _ dependencies: [Target.Dependency] = [], inC: Bool = false, exclude: [String] = []
) -> Target {
    .target(
        name: (inC ? "C" : "") + "Broker\(folder.split(separator: "/")[1])", dependencies: dependencies,
        path: "Sources/BrokerFramework/\(folder)", exclude: exclude, swiftSettings: inC ? [] : strict)
}

/// A storage backend: folder `name` is module `<name>Storage`.
func storage(_ name: String, _ dependencies: [Target.Dependency] = []) -> Target {
    .target(
        name: "\(name)Storage", dependencies: ["BrokerPluginAPI", nioCore] + dependencies,
        path: "Sources/Plugins/StorageBackends/\(name)", exclude: ["README.md"], swiftSettings: strict)
}

/// The built-in plug-ins of a kind: a folder for each in `Plugins/<kind>`.
func policies(_ kind: String, _ names: [String], _ dependencies: [Target.Dependency] = []) -> Target {
    .target(
        name: kind, dependencies: ["BrokerPluginAPI"] + dependencies, path: "Sources/Plugins/\(kind)",
        exclude: ["README.md"] + names.map { "\($0)/README.md" }, swiftSettings: strict)
}

func tests(_ name: String, _ dependencies: [Target.Dependency] = [], resources: [Resource] = []) -> Target {
    .testTarget(
        name: "\(name)Tests", dependencies: [.init(stringLiteral: name)] + dependencies,
        path: "Tests/\(name)Tests", resources: resources, swiftSettings: strict)
}

/// A codec: folder `name` is module `Codec<name>`, its folder `library` the door to the system's C library.
func codec(_ name: String, library: String, pkgConfig: String, debianPackage: String) -> [Target] {
    [
        .systemLibrary(
            name: library, path: "Sources/Plugins/Codecs/\(name)/\(library)", pkgConfig: pkgConfig,
            providers: [.apt([debianPackage])]),
        .target(
            name: "Codec\(name)",
            dependencies: [.init(stringLiteral: library), "CodecSupport", "BrokerModel", "BrokerPluginAPI", nioCore],
            path: "Sources/Plugins/Codecs/\(name)", exclude: ["README.md", library], swiftSettings: strict),
    ]
}

let codecs =
    codec("Gzip", library: "CZlib", pkgConfig: "zlib", debianPackage: "zlib1g-dev")
    + codec("Snappy", library: "CSnappy", pkgConfig: "snappy", debianPackage: "libsnappy-dev")
    + codec("LZ4", library: "CLZ4", pkgConfig: "liblz4", debianPackage: "liblz4-dev")
    + codec("Zstd", library: "CZstd", pkgConfig: "libzstd", debianPackage: "libzstd-dev")
    + [
        .target(
            name: "CodecSupport", dependencies: ["BrokerPluginAPI", nioConcurrency, nioCore],
            path: "Sources/Plugins/Codecs/Support",
            swiftSettings: strict),
        .target(
            name: "Codecs", dependencies: ["BrokerPluginAPI", "CodecGzip", "CodecSnappy", "CodecLZ4", "CodecZstd"],
            path: "Sources/Plugins/Codecs/All", swiftSettings: strict),
    ]

// Modules of ours that most others build on.
let values: [Target.Dependency] = ["BrokerPrimitives", "BrokerModel", "BrokerPluginAPI"]

// A module uses those of its own layer and of the layers above it in this list.
let frameworkTargets: [Target] = [
    framework("Values/CRC32C", inC: true),
    framework("Values/Primitives", ["CBrokerCRC32C"]),
    framework("Values/Model", ["BrokerPrimitives", nioCore]),
    framework("Values/Wire", ["BrokerPrimitives", nioCore]),
    framework("Values/PluginAPI", ["BrokerModel", logging, metrics, nioCore]),
    framework("Values/Metadata", values + ["BrokerWire", collections]),

    framework("Cores/Consensus", ["BrokerPrimitives"]),
    framework("Cores/Controller", values + ["BrokerMetadata", "BrokerWire"]),
    framework("Cores/Replication", ["BrokerModel", "BrokerMetadata"]),
    framework("Cores/Coordinators", values + ["BrokerWire", heap, orderedCollections, nioCore]),
    framework("Cores/Quotas"),

    framework("Edges/Glibc", inC: true),
    framework("Edges/CLibrary"),
    framework("Edges/World", ["BrokerPrimitives", "BrokerModel", "BrokerCLibrary", "CBrokerGlibc"]),
    framework("Edges/CommitLog", values + [collections, heap, nioCore]),
    framework(
        "Edges/Network",
        [
            "BrokerPrimitives", "BrokerWire", "BrokerPluginAPI", "BrokerCLibrary", "BrokerWorld", deque, heap,
            nioCore, nioPosix, nioTLS,
        ]),
    framework("Edges/Metrics", ["BrokerPrimitives"]),
    framework("Edges/HTTP", [nioCore, nioPosix, nioHTTP1, nioWebSocket]),

    framework("Shell/Files", inC: true),
    framework("Shell/PluginTrace", inC: true),
    framework(
        "Shell/Runtime",
        values + [
            "BrokerMetadata", "BrokerController", "BrokerReplication", "BrokerCoordinators", "BrokerQuotas",
            "BrokerConsensus", "BrokerCLibrary", "BrokerWorld", "BrokerCommitLog", "BrokerNetwork", "BrokerMetrics",
            "BrokerHTTP", "BrokerWire", "CBrokerFiles", "CBrokerPluginTrace", deque, nioConcurrency, nioCore, nioPosix,
            logging,
        ]),

    framework(
        "Doors/Client", values + ["BrokerWire", "BrokerWorld", "BrokerNetwork", nioCore, nioPosix],
        exclude: ["README.md"]),
    .target(
        name: "DefaultPlugins",
        dependencies: [
            "BrokerPluginAPI", "Authorizers", "CleanupPolicies", "Codecs", "FileStorage", "GroupAssignors",
            "MemoryStorage", "Partitioners", "PrincipalBuilders", "QuotaPolicies", "ReplicaPlacers", "ReplicaSelectors",
            "SASLPlain", "TopicPolicies",
        ], path: "Sources/BrokerFramework/Doors/DefaultPlugins", swiftSettings: strict),
    framework(
        "Doors/Admin",
        values + [
            "BrokerMetadata", "BrokerWire", "BrokerCLibrary", "BrokerWorld", "BrokerCommitLog", "BrokerRuntime",
            "BrokerClient", "BrokerNetwork", "BrokerPluginTesting", "DefaultPlugins", "FileStorage", "BrokerHTTP",
            nioCore, nioPosix, logging, argumentParser, signals,
        ]),
    framework(
        "Doors/Testing",
        values + [
            "BrokerMetadata", "BrokerController", "BrokerWire", "BrokerWorld", "BrokerCommitLog", "BrokerNetwork",
            "BrokerRuntime", "BrokerClient", "Authorizers", "Codecs", "DefaultPlugins", "MemoryStorage", "Partitioners",
            nioCore, nioPosix, logging,
        ]),
    framework("Doors/PluginTesting", values + [nioCore]),
    .target(
        name: "BrokerFramework",
        dependencies: [
            "BrokerAdmin", "BrokerPrimitives", "BrokerModel", "BrokerPluginAPI", "BrokerRuntime", "DefaultPlugins",
            nioCore,
        ],
        path: "Sources/BrokerFramework/Doors/Umbrella", swiftSettings: strict),

    framework("Tools/TestKit", ["BrokerPrimitives", "BrokerWire", "BrokerPluginAPI", nioCore, nioPosix]),
    .executableTarget(
        name: "ProtocolGenerator", path: "Sources/BrokerFramework/Tools/ProtocolGenerator", swiftSettings: strict),

    .executableTarget(
        name: "broker",
        dependencies: [
            "BrokerAdmin", "BrokerPluginAPI", "BrokerTLS", "DefaultPlugins", "SASLOAuthBearer", "SASLScram",
        ], path: "Sources/DefaultBroker", swiftSettings: strict),
]

let plugins: [Target] =
    [
        .target(name: "CBrokerFile", path: "Sources/Plugins/StorageBackends/CFile"),
        storage("File", ["CBrokerFile", nioConcurrency]),
        storage("Memory"),
        policies("Authorizers", ["AllowAll", "DenyAll", "ACL"], [collections, nioConcurrency]),
        policies("CleanupPolicies", ["Delete", "Compact"], ["BrokerModel", nioCore]),
        policies("GroupAssignors", ["Uniform", "Range"], ["BrokerModel"]),
        policies(
            "Partitioners", ["KeyHash", "RoundRobin", "Sticky", "VIPRouter"], ["BrokerModel", nioConcurrency, nioCore]),
        policies("PrincipalBuilders", ["Authenticated"]),
        policies("QuotaPolicies", ["Entities"]),
        policies("ReplicaPlacers", ["Striped"], ["BrokerModel"]),
        policies("ReplicaSelectors", ["RackAware", "Leader"], ["BrokerModel"]),
        policies("TopicPolicies", ["Limits", "Naming"]),
        .target(
            name: "TLSSupport", dependencies: ["BrokerPluginAPI", nioCore, nioSSL],
            path: "Sources/Plugins/Encryption/Support", swiftSettings: strict),
        .target(
            name: "BrokerTLS", dependencies: ["BrokerPluginAPI", "TLSSupport", asn1, nioCore, nioSSL, nioTLS] + crypto,
            path: "Sources/Plugins/Encryption/TLS", exclude: ["README.md"], swiftSettings: strict),
        .target(
            name: "SASLPlain", dependencies: ["BrokerPluginAPI"], path: "Sources/Plugins/SASLMechanisms/Plain",
            exclude: ["README.md"], swiftSettings: strict),
        .target(
            name: "SASLOAuthBearer",
            dependencies: [
                "BrokerModel", "BrokerPluginAPI", "TLSSupport", jwt, logging, nioCore, nioHTTP1, nioPosix, nioSSL,
            ],
            path: "Sources/Plugins/SASLMechanisms/OAuthBearer", exclude: ["README.md"], swiftSettings: strict),
        .target(
            name: "SASLScram", dependencies: ["BrokerPluginAPI"] + crypto, path: "Sources/Plugins/SASLMechanisms/Scram",
            exclude: ["README.md"], swiftSettings: strict),
    ] + codecs

let testTargets: [Target] = [
    tests("BrokerPrimitives"),
    tests("BrokerModel", ["BrokerPrimitives", "BrokerTestKit", nioCore]),
    tests(
        "BrokerWire", ["BrokerPrimitives", "BrokerTestKit", "ProtocolGenerator", nioCore],
        resources: [.copy("Captures")]),
    tests("BrokerConsensus", ["BrokerPrimitives"], resources: [.copy("Scenarios")]),
    tests("BrokerCommitLog", values + ["BrokerCLibrary", "BrokerTestKit", "FileStorage", "MemoryStorage", nioCore]),
    .testTarget(name: "LayeringTests", path: "Tests/LayeringTests", swiftSettings: strict),
    tests("BrokerMetadata", values + ["BrokerWire", "BrokerTestKit", collections, nioCore]),
    tests("BrokerController", values + ["BrokerMetadata", "BrokerWire", "BrokerTestKit", nioCore]),
    tests("BrokerWorld"),
    tests("BrokerCoordinators", values + ["BrokerWire", "BrokerTestKit", nioCore]),
    tests("BrokerReplication", ["BrokerPrimitives", "BrokerModel", "BrokerMetadata", "BrokerTestKit"]),
    tests("BrokerQuotas", ["BrokerTestKit"]),
    tests(
        "BrokerNetwork",
        [
            "BrokerPluginAPI", "BrokerPrimitives", "BrokerWire", "BrokerTestKit", "BrokerCLibrary", "BrokerWorld",
            nioCore, nioEmbedded, nioPosix, nioTLS,
        ]),
    tests("BrokerMetrics"),
    tests("BrokerHTTP", ["BrokerTestKit", nioCore, nioEmbedded]),
    tests(
        "BrokerRuntime",
        values + [
            "BrokerMetadata", "BrokerController", "BrokerReplication", "BrokerConsensus", "BrokerCoordinators",
            "BrokerCLibrary", "BrokerWorld", "BrokerCommitLog", "BrokerMetrics", "BrokerHTTP", "BrokerWire",
            "BrokerTestKit", "BrokerTesting", "BrokerClient", "Codecs", "Authorizers", "DefaultPlugins", "FileStorage",
            "MemoryStorage", "Partitioners", nioCore, nioEmbedded, logging,
        ]),
    .executableTarget(
        name: "Simulation",
        dependencies: values + [
            "BrokerMetadata", "BrokerController", "BrokerReplication", "BrokerCLibrary", "BrokerWorld",
            "BrokerCommitLog", "BrokerNetwork", "BrokerWire", "BrokerRuntime", "BrokerTestKit", "BrokerTesting",
            "DefaultPlugins", nioCore, nioPosix, logging, argumentParser,
        ], path: "Tests/Simulation", swiftSettings: strict),
    tests("Simulation", ["BrokerModel", "BrokerTestKit"], resources: [.copy("Scenarios")]),
    tests(
        "BrokerClient",
        values + [
            "BrokerWire", "BrokerCLibrary", "BrokerWorld", "BrokerNetwork", "BrokerTestKit", "BrokerTesting", "Codecs",
            "Partitioners", nioCore, nioPosix,
        ]),
    tests(
        "BrokerAdmin",
        [
            "BrokerPrimitives", "BrokerModel", "BrokerMetadata", "BrokerClient", "BrokerTestKit", "BrokerPluginAPI",
            "BrokerPluginTesting", "DefaultPlugins", "SASLPlain", "BrokerHTTP", "BrokerCommitLog", nioCore,
            argumentParser,
        ]),
    tests("BrokerTesting", ["BrokerClient", "BrokerModel", "BrokerWire", "BrokerPrimitives", nioCore]),
    tests("FileStorage", ["BrokerPluginAPI", "BrokerPluginTesting", nioCore]),
    tests("MemoryStorage", ["BrokerPluginAPI", "BrokerPluginTesting", "BrokerTestKit", nioCore]),
    tests("BrokerPluginAPI", ["BrokerModel", nioCore]),
    .testTarget(
        name: "DocumentationTests",
        dependencies: ["BrokerFramework", "BrokerMetadata", "BrokerPluginAPI", "BrokerRuntime"],
        path: "Tests/DocumentationTests", swiftSettings: strict),
    tests(
        "BrokerPluginTesting",
        [
            "BrokerModel", "BrokerPluginAPI", "BrokerTestKit", "Authorizers", "Codecs", "CleanupPolicies",
            "FileStorage", "Partitioners", "PrincipalBuilders", "QuotaPolicies", "ReplicaPlacers", "ReplicaSelectors",
            "TopicPolicies", nioCore,
        ]),
    tests("Authorizers", ["BrokerPluginAPI", "BrokerTestKit"]),
    tests("SASLScram", ["BrokerModel", "BrokerPluginAPI", "BrokerPluginTesting"]),
    tests("CleanupPolicies", ["BrokerModel", "BrokerPluginAPI", "BrokerTestKit", nioCore]),
    tests("Partitioners", ["BrokerModel", "BrokerPluginAPI", nioCore]),
    tests("Codecs", values + ["CodecSupport", "BrokerTestKit", nioCore]),
]

let package = Package(
    name: "BrokerFramework",
    platforms: [.macOS(.v15)],
    products: [
        .executable(name: "broker", targets: ["broker"]),
        .library(name: "BrokerFramework", targets: ["BrokerFramework"]),
        .library(name: "BrokerClient", targets: ["BrokerClient"]),
        .library(name: "BrokerTesting", targets: ["BrokerTesting"]),
        .library(name: "BrokerModel", targets: ["BrokerModel"]),
        .library(name: "BrokerWire", targets: ["BrokerWire"]),
        .library(name: "BrokerPluginAPI", targets: ["BrokerPluginAPI"]),
        .library(name: "BrokerPluginTesting", targets: ["BrokerPluginTesting"]),
        .library(name: "Partitioners", targets: ["Partitioners"]),
        .library(name: "CleanupPolicies", targets: ["CleanupPolicies"]),
        .library(name: "Authorizers", targets: ["Authorizers"]),
        .library(name: "PrincipalBuilders", targets: ["PrincipalBuilders"]),
        .library(name: "QuotaPolicies", targets: ["QuotaPolicies"]),
        .library(name: "BrokerTLS", targets: ["BrokerTLS"]),
        .library(name: "SASLOAuthBearer", targets: ["SASLOAuthBearer"]),
        .library(name: "SASLPlain", targets: ["SASLPlain"]),
        .library(name: "SASLScram", targets: ["SASLScram"]),
        .library(name: "ReplicaPlacers", targets: ["ReplicaPlacers"]),
        .library(name: "TopicPolicies", targets: ["TopicPolicies"]),
        .library(name: "StorageBackends", targets: ["FileStorage", "MemoryStorage"]),
        .library(
            name: "Codecs", targets: ["Codecs", "CodecGzip", "CodecSnappy", "CodecLZ4", "CodecZstd", "CodecSupport"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
        .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/apple/swift-metrics", from: "2.13.0"),
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
        .package(url: "https://github.com/apple/swift-nio-ssl", from: "2.37.6"),
        .package(url: "https://github.com/apple/swift-asn1", from: "1.7.4"),
        .package(url: "https://github.com/apple/swift-crypto", from: "4.5.2"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
        .package(url: "https://github.com/vapor/jwt-kit", from: "5.7.1"),
    ],
    targets: frameworkTargets + plugins + testTargets,
    swiftLanguageModes: [.v6]
)
