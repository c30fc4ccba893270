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
        let form = /P(\d+W)?(\d+D)?(T(\d+H)?(\d+M)?(\d+S)?)?/
        guard text.wholeMatch(of: form) != nil, text.last != "T" else { return nil }
        return HumanUnits.milliseconds(text.filter { $0 != "P" && $0 != "T" }.lowercased())
    }
}
