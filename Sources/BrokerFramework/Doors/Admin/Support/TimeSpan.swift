internal import ArgumentParser

/// A span of time as people write it: `90s`, `15m`, `1h30m`, `7d`, or ISO 8601 as in `P1DT2H30M`.
struct TimeSpan: ExpressibleByArgument, Hashable, Sendable {
    var milliseconds: Int64
    var defaultValueDescription: String { HumanUnits.duration(milliseconds) }

    init(milliseconds: Int64) { self.milliseconds = milliseconds }

    init?(argument: String) {
        guard let milliseconds = argument.first == "P" ? Self.iso(argument) : HumanUnits.milliseconds(argument) else {
            return nil
        }
        self.milliseconds = milliseconds
    }

    /// Weeks and days, then behind a `T` hours, minutes and seconds; each at most once, in this order.
    private static func iso(_ text: String) -> Int64? {
        let parts = text.dropFirst().split(separator: "T", maxSplits: 1, omittingEmptySubsequences: false)
        var short = ""
        for (part, units) in zip(parts, ["WD", "HMS"]) {
            var rest = part
            for unit in units {
                let count = rest.prefix(while: { $0.isNumber }).count
                guard count > 0, rest.dropFirst(count).first == unit else { continue }
                short += rest.prefix(count + 1).lowercased()
                rest = rest.dropFirst(count + 1)
            }
            guard rest.isEmpty else { return nil }
        }
        return text.last == "T" ? nil : HumanUnits.milliseconds(short)
    }
}
