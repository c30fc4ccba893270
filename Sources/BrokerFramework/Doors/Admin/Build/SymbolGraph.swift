import BrokerPrimitives

/// What a module declares, as the compiler tells it.
enum SymbolGraph {
    /// The types that a broker can be assembled with, as `Module::Type`.
    static func plugins(in graph: JSONValue) -> [String] {
        guard let module = graph["module"]?["name"]?.text else { return [] }
        let conforming = (graph["relationships"]?.elements ?? []).filter {
            $0["kind"]?.text == "conformsTo" && $0["targetFallback"]?.text == "BrokerPluginAPI.Plugin"
        }
        let plugins = Set(conforming.compactMap { $0["source"]?.text })
        return (graph["symbols"]?.elements ?? []).filter { symbol in
            // Protocols make demands on plug-ins, and of a generic type it is not known what to fill in.
            symbol["identifier"]?["precise"]?.text.map(plugins.contains) == true
                && symbol["kind"]?["identifier"]?.text != "swift.protocol" && symbol["swiftGenerics"] == nil
        }.map { symbol in
            module + "::" + (symbol["pathComponents"]?.elements ?? []).compactMap(\.text).joined(separator: ".")
        }.sorted()
    }
}
