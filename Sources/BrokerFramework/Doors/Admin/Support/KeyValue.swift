internal import ArgumentParser
internal import BrokerPluginAPI

/// `name=value` on the command line.
struct KeyValue: ExpressibleByArgument, Hashable, Sendable {
    var name: String
    var value: String

    init?(argument: String) {
        guard let separator = argument.firstIndex(of: "="), separator > argument.startIndex else { return nil }
        name = String(argument[..<separator])
        value = String(argument[argument.index(after: separator)...])
    }

    func check(against schema: ConfigSchema) throws(CommandFailure) {
        if let problem = schema.problem(setting: name, to: value) { throw CommandFailure(problem, kind: .usage) }
    }
}

extension [KeyValue] {
    /// Of two with one name the later counts.
    var byName: [String: String] { Dictionary(map { ($0.name, $0.value) }) { $1 } }
}
