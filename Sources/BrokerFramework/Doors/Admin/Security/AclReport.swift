internal import BrokerPluginAPI
internal import BrokerPrimitives

/// ACLs for people and for programs.
enum AclReport {
    static func write(_ entries: [AccessControlEntry], _ format: OutputFormat) {
        format.list(entries, ["USER", "MAY", "OPERATION", "RESOURCE", "NAME", "FROM"], none: "There are no such ACLs.")
        {
            [
                $0.principal, $0.permission == .allow ? "yes" : "no", $0.operation?.words ?? "all", $0.resource.words,
                pattern($0), $0.host,
            ]
        } json: {
            json($0)
        }
    }

    static func json(_ entry: AccessControlEntry) -> JSONValue {
        [
            "principal": entry.principal, "permission": entry.permission == .allow ? "allow" : "deny",
            "operation": entry.operation?.words ?? "all", "resource": entry.resource.words, "name": entry.name,
            "pattern": entry.pattern == .literal ? "literal" : "prefixed", "host": entry.host,
        ]
    }

    static func sentence(_ entry: AccessControlEntry) -> String {
        let verb = entry.permission == .allow ? "may" : "may not"
        let place = entry.host == "*" ? "" : " from \(entry.host)"
        let what = entry.resource == .cluster ? "the cluster" : "\(entry.resource.words) \(pattern(entry))"
        let operation = entry.operation.map { "\($0.words) on \(what)" } ?? "do everything to \(what)"
        return "\(entry.principal) \(verb) \(operation)\(place)."
    }

    private static func pattern(_ entry: AccessControlEntry) -> String {
        if entry.pattern == .prefixed { return entry.name + "*" }
        return entry.name.count > 1 && entry.name.hasSuffix("*") ? "'\(entry.name)' (no prefix)" : entry.name
    }
}
