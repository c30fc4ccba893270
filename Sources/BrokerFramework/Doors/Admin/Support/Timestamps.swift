internal import BrokerCLibrary
internal import BrokerModel

/// Points in time as people write them: UTC, and the Gregorian calendar at all times.
enum Timestamps {
    /// Reads milliseconds since 1970, or a date of ISO 8601: `2026-03-01`, `2026-03-01T12:30`, `…:15`, `…:15.250`,
    /// and `Z` or `+01:00` behind it; UTC if there is neither. Nil for anything else.
    static func parse(_ text: String) -> Timestamp? {
        if let number = Int64(text) { return number >= 0 ? Timestamp(number) : nil }
        var scanner = Scanner(text)
        guard let year = scanner.digits(4), scanner.take("-"), let month = scanner.digits(2), scanner.take("-"),
            let day = scanner.digits(2),
            date(daysSince1970: daysSince1970(year, month, day)) == (year, month, day)
        else { return nil }
        var milliseconds = daysSince1970(year, month, day) * 86_400_000
        guard !scanner.isAtEnd else { return Timestamp(milliseconds) }
        guard scanner.take("T") || scanner.take("t") || scanner.take(" "), let hour = scanner.digits(2), hour < 24,
            scanner.take(":"), let minute = scanner.digits(2), minute < 60
        else { return nil }
        milliseconds += (hour * 60 + minute) * 60_000
        if scanner.take(":") {
            guard let second = scanner.digits(2), second < 60 else { return nil }
            milliseconds += second * 1000
            if scanner.take(".") {
                guard let fraction = scanner.fraction() else { return nil }
                milliseconds += fraction
            }
        }
        guard let offset = scanner.zone(), scanner.isAtEnd else { return nil }
        return Timestamp(milliseconds - offset * 60_000)
    }

    /// `2026-03-01T12:30:15.250Z`; years beyond four digits get as many as they need.
    static func format(_ timestamp: Timestamp) -> String {
        var days = timestamp.milliseconds / 86_400_000
        var rest = timestamp.milliseconds % 86_400_000
        if rest < 0 {
            rest += 86_400_000
            days -= 1
        }
        let (year, month, day) = date(daysSince1970: days)
        let time = "\(pad(rest / 3_600_000)):\(pad(rest / 60_000 % 60)):\(pad(rest / 1000 % 60)).\(pad(rest % 1000, 3))"
        let sign = year < 0 ? "-" : ""
        return "\(sign)\(pad(abs(year), 4))-\(pad(month))-\(pad(day))T\(time)Z"
    }

    private static func pad(_ number: Int64, _ width: Int = 2) -> String {
        let text = "\(number)"
        return String(repeating: "0", count: max(0, width - text.count)) + text
    }

    private static func daysSince1970(_ year: Int64, _ month: Int64, _ day: Int64) -> Int64 {
        var parts = tm()
        (parts.tm_year, parts.tm_mon, parts.tm_mday) = (Int32(year - 1900), Int32(month - 1), Int32(day))
        return Int64(timegm(&parts)) / 86_400
    }

    private static func date(daysSince1970 days: Int64) -> (Int64, Int64, Int64) {
        var (seconds, parts) = (time_t(days * 86_400), tm())
        gmtime_r(&seconds, &parts)
        return (Int64(parts.tm_year) + 1900, Int64(parts.tm_mon) + 1, Int64(parts.tm_mday))
    }

    private struct Scanner {
        private var rest: Substring.UTF8View

        init(_ text: String) { rest = text[...].utf8 }

        var isAtEnd: Bool { rest.isEmpty }

        mutating func take(_ character: Unicode.Scalar) -> Bool {
            guard rest.first == UInt8(ascii: character) else { return false }
            rest.removeFirst()
            return true
        }

        private mutating func digit() -> Int64? {
            guard let byte = rest.first, (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) else { return nil }
            rest.removeFirst()
            return Int64(byte - UInt8(ascii: "0"))
        }

        mutating func digits(_ count: Int) -> Int64? {
            var value: Int64 = 0
            for _ in 0..<count {
                guard let digit = digit() else { return nil }
                value = value * 10 + digit
            }
            return value
        }

        /// Digits of a second, as milliseconds; finer ones are dropped.
        mutating func fraction() -> Int64? {
            guard var value = digit() else { return nil }
            value *= 100
            for scale in [Int64(10), 1] { if let digit = digit() { value += digit * scale } else { return value } }
            while digit() != nil {}
            return value
        }

        /// Minutes east of UTC.
        mutating func zone() -> Int64? {
            if isAtEnd || take("Z") || take("z") { return 0 }
            let isEast = take("+")
            guard isEast || take("-"), let hours = digits(2), hours < 24 else { return nil }
            _ = take(":")
            guard let minutes = isAtEnd ? 0 : digits(2), minutes < 60 else { return nil }
            return (isEast ? 1 : -1) * (hours * 60 + minutes)
        }
    }
}
