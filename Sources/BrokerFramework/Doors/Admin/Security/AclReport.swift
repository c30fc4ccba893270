internal import BrokerPluginAPI
internal import BrokerPrimitives

/// ACLs for people and for programs.
enum AclReport {
    static func write(_ entries: [AccessControlEntry], _ format: OutputFormat) {
        var out = Output()
        switch format {
        case .text:
            guard !entries.isEmpty else { return }
            var table = TextTable(["USER", "MAY", "OPERATION", "RESOURCE", "NAME", "FROM"])
            for entry in entries {
                table.append([
                    entry.principal, entry.permission == .allow ? "yes" : "no", entry.operation?.words ?? "all",
                    entry.resource.words, pattern(entry), entry.host,
                ])
            }
            table.write(to: &out)
        case .json: for entry in entries { out.line(json(entry)) }
        }
    }

    static func json(_ entry: AccessControlEntry) -> JSONValue {
        [
            "principal": .string(entry.principal), "permission": .string(entry.permission == .allow ? "allow" : "deny"),
            "operation": .string(entry.operation?.words ?? "all"), "resource": .string(entry.resource.words),
            "name": .string(entry.name), "pattern": .string(entry.pattern == .literal ? "literal" : "prefixed"),
            "host": .string(entry.host),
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
        entry.pattern == .prefixed ? entry.name + "*" : entry.name
    }
}
