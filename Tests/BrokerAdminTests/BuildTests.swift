import ArgumentParser
import BrokerPrimitives
import Foundation
import Testing

@testable import BrokerAdmin

@Suite struct BuildTests {
    private static let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent()

    // MARK: What --with says

    @Test(arguments: [
        ("https://github.com/acme/vip", #"url: "https://github.com/acme/vip", "0.0.0"..<"1000.0.0""#),
        ("https://github.com/acme/vip@1.2.0", #"url: "https://github.com/acme/vip", exact: "1.2.0""#),
        ("https://github.com/acme/vip@v1.2.0-rc.1", #"url: "https://github.com/acme/vip", exact: "1.2.0-rc.1""#),
        (
            "https://me@example.org/vip.git@fix/regions",
            #"url: "https://me@example.org/vip.git", branch: "fix/regions""#
        ),
        ("git@github.com:acme/vip.git", #"url: "git@github.com:acme/vip.git", "0.0.0"..<"1000.0.0""#),
        ("git@github.com:acme/vip.git@main", #"url: "git@github.com:acme/vip.git", branch: "main""#),
        (
            "file:///src/vip@0123456789abcdef0123456789abcdef01234567",
            #"url: "file:///src/vip", revision: "0123456789abcdef0123456789abcdef01234567""#
        ),
    ])
    func `a repository may have a version, a branch or a commit behind it`(text: String, dependency: String) throws {
        #expect(try PackageSource(argument: text).dependency() == ".package(\(dependency))")
    }

    @Test func `a folder is taken as it stands, and must hold a package`() throws {
        let path = Self.root.appending(path: "Templates/CodecPlugin").path
        #expect(try PackageSource(argument: path + "/../CodecPlugin").dependency() == ".package(path: \"\(path)\")")
        let failure = #expect(throws: CommandFailure.self) { try PackageSource(argument: "../x@1.0").dependency() }
        #expect(failure?.kind == .notFound && failure?.message.contains("'../x@1.0'") == true)
    }

    @Test func `a place that nothing can be written to is refused before anything is built`() async throws {
        for place in ["/no/such/folder/broker", "/"] {
            await #expect(throws: (any Error).self) {
                try await BuildCommand.asyncParse(["--with", "a", "--out", place])
            }
        }
        let command = try await BuildCommand.asyncParse(["--with", "a", "--with", "b", "--", "--verbose"])
        #expect(command.packages.map(\.place) == ["a", "b"] && command.swiftOptions == ["--verbose"])
    }

    // MARK: What the packages say

    private static func manifest(_ framework: String, _ products: String) throws -> JSONValue {
        let nio =
            #"{"sourceControl":[{"identity":"swift-nio","location":{"remote":[{"urlString":"u"}]},"#
            + #""requirement":{"exact":["1.0.0"]}}]}"#
        return try JSONParser.parse(
            #"{"dependencies":[\#(nio),\#(framework)],"products":[\#(products)]}"#.utf8)
    }

    private static let library = #"{"name":"Vip","targets":["vip-one","Two"],"type":{"library":["automatic"]}}"#
    private static let tool = #"{"name":"tool","targets":["Tool"],"type":{"executable":null}}"#

    @Test(arguments: [
        (
            #"{"fileSystem":[{"identity":"main","nameForTargetDependencyResolutionOnly":"BrokerFramework","path":"/a"}]}"#,
            #".package(name: "BrokerFramework", path: "/a")"#
        ),
        (
            #"{"fileSystem":[{"identity":"brokerframework","path":"/b"}]}"#,
            #".package(name: "BrokerFramework", path: "/b")"#
        ),
        (
            #"{"sourceControl":[{"identity":"brokerframework","location":{"remote":[{"urlString":"https://x/y"}]},"#
                + #""requirement":{"range":[{"lowerBound":"0.1.0","upperBound":"1.0.0"}]}}]}"#,
            #".package(url: "https://x/y", "0.1.0"..<"1.0.0")"#
        ),
        (
            #"{"sourceControl":[{"identity":"brokerframework","location":{"local":["/c"]},"#
                + #""requirement":{"branch":["main"]}}]}"#, #".package(url: "/c", branch: "main")"#
        ),
    ])
    func `the broker has the framework from where the plug-ins have it`(json: String, dependency: String) throws {
        let vip = PluginPackage(identity: "vip", manifest: try Self.manifest(json, Self.library + "," + Self.tool))
        #expect(vip.framework == dependency)
        #expect(vip.libraries == [.init(name: "Vip", targets: ["vip-one", "Two"])])
        #expect(vip.declares("vip_one::Router") && vip.declares("Two::A.B") && !vip.declares("Tw::A"))
        var package = BrokerPackage(dependencies: [#".package(path: "/vip")"#])
        try package.add([vip])
        #expect(package.dependencies == [#".package(path: "/vip")"#, dependency])
        #expect(package.libraries.first == #".product(name: "Vip", package: "vip")"#)
    }

    @Test func `a package that cannot have plug-ins is told apart`() throws {
        let framework = #"{"fileSystem":[{"identity":"brokerframework","path":"/b"}]}"#
        for manifest in [try Self.manifest(framework, Self.tool), try Self.manifest("null", Self.library)] {
            var package = BrokerPackage(dependencies: [])
            let failure = #expect(throws: CommandFailure.self) {
                try package.add([PluginPackage(identity: "vip", manifest: manifest)])
            }
            #expect(failure?.message == "There is no plug-in in 'vip'.")
        }
    }

    // MARK: What the modules declare

    @Test func `public types that conform to Plugin are found, and nothing else`() throws {
        let symbols = [
            ("struct", "Router", ""), ("class", #"Rules","Strict"#, ""), ("protocol", "Special", ""),
            ("struct", "Generic", #","swiftGenerics":{"parameters":[]}"#), ("struct", "Other", ""),
        ].map { kind, path, more in
            #"{"kind":{"identifier":"swift.\#(kind)"},"identifier":{"precise":"s:\#(path.prefix(5))"},"#
                + #""pathComponents":["\#(path)"]\#(more)}"#
        }
        let relationships = [
            ("Route", "BrokerPluginAPI.Plugin"), ("Rules", "BrokerPluginAPI.Plugin"),
            ("Speci", "BrokerPluginAPI.Plugin"), ("Gener", "BrokerPluginAPI.Plugin"), ("Other", "Swift.Sendable"),
        ].map { #"{"kind":"conformsTo","source":"s:\#($0)","target":"t","targetFallback":"\#($1)"}"# }
        let graph = """
            {"module":{"name":"Vip"},"symbols":[\(symbols.joined(separator: ","))],
            "relationships":[\(relationships.joined(separator: ","))]}
            """
        #expect(SymbolGraph.plugins(in: try JSONParser.parse(graph.utf8)) == ["Vip::Router", "Vip::Rules.Strict"])
    }

    // MARK: What is written

    @Test func `the composition uses each plug-in by its module and type`() throws {
        let package = BrokerPackage(dependencies: [], plugins: ["B::One", "A::Two.Three", "B::Four"])
        let main = try #require(package.files.first { $0.path == "Sources/CustomBroker/CustomBroker.swift" })
        #expect(
            main.text == """
                import BrokerFramework
                import BrokerTLS
                import SASLOAuthBearer
                import SASLScram
                import A
                import B

                @main
                struct CustomBroker: BrokerComposition {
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
                            Use(B::One.self)
                            Use(A::Two.Three.self)
                            Use(B::Four.self)
                        }
                    }
                }

                """)
    }

    @Test func `a release is built as Scripts/build-static.sh builds one`() throws {
        let script = try String(contentsOf: Self.root.appending(path: "Scripts/build-static.sh"), encoding: .utf8)
        let options = script.matches(of: /-X(?:swiftc|linker) [-\w=]+/).flatMap { $0.output.split(separator: " ") }
        #expect(BuildConfiguration.release.options == ["-c", "release"] + options.map(String.init))
    }
}
