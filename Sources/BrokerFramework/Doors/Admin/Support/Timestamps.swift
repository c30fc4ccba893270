internal import BrokerCLibrary
internal import BrokerModel

/// Points in time as people write them: UTC, and the Gregorian calendar at all times.
enum Timestamps {
    /// Reads milliseconds since 1970, or a date of ISO 8601: `2026-03-01`, `2026-03-01T12:30`, `…:15`, `…:15.250`,
    /// and `Z` or `+01:00` behind it; UTC if there is neither. Nil for anything else.
    static func parse(_ text: String) -> Timestamp? {
        if let number = Int64(text) { return number >= 0 ? Timestamp(number) : nil }
        let pattern =
            #/
            (\d{4}) - (\d\d) - (\d\d)
            (?: [Tt\x20] (?<hour>[01]\d|2[0-3]) : (?<minute>[0-5]\d) (?: : (?<second>[0-5]\d) (?: \. (?<fraction>\d+) )? )?
            (?: [Zz] | (?<sign>[+\-]) (?<zoneHours>[01]\d|2[0-3]) :? (?<zoneMinutes>[0-5]\d)? )? )?
            /#
        guard let parts = text.wholeMatch(of: pattern.asciiOnlyDigits())?.output else { return nil }
        func number(_ digits: Substring?) -> Int64 { digits.flatMap { Int64($0) } ?? 0 }
        let (month, day) = (Int32(number(parts.2) - 1), Int32(number(parts.3)))
        var date = tm()
        (date.tm_year, date.tm_mon, date.tm_mday) = (Int32(number(parts.1) - 1900), month, day)
        let midnight = Int64(timegm(&date))
        // A day that its month does not have has become one of another month.
        guard date.tm_mon == month, date.tm_mday == day else { return nil }
        let zone: Int64 = number(parts.zoneHours) * 60 + number(parts.zoneMinutes)
        let minutes: Int64 = number(parts.hour) * 60 + number(parts.minute) + (parts.sign == "-" ? zone : -zone)
        let seconds: Int64 = midnight + minutes * 60 + number(parts.second)
        return Timestamp(seconds * 1000 + number("\(parts.fraction ?? "")000".prefix(3)))
    }

    /// `2026-03-01T12:30:15.250Z`; years beyond four digits get as many as they need.
    static func format(_ timestamp: Timestamp) -> String {
        let (whole, rest) = timestamp.milliseconds.quotientAndRemainder(dividingBy: 1000)
        var (seconds, date) = (time_t(rest < 0 ? whole - 1 : whole), tm())
        gmtime_r(&seconds, &date)
        let (year, month, day) = (date.tm_year + 1900, date.tm_mon + 1, date.tm_mday)
        let fraction = Int32(rest < 0 ? rest + 1000 : rest)
        let time = "\(pad(date.tm_hour)):\(pad(date.tm_min)):\(pad(date.tm_sec)).\(pad(fraction, 3))"
        let sign = year < 0 ? "-" : ""
        return "\(sign)\(pad(abs(year), 4))-\(pad(month))-\(pad(day))T\(time)Z"
    }

    private static func pad(_ number: Int32, _ width: Int = 2) -> String {
        let text = "\(number)"
        return String(repeating: "0", count: max(0, width - text.count)) + text
    }
}
