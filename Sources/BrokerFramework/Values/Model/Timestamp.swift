package import BrokerPrimitives

/// A point in time in milliseconds since 1970-01-01T00:00Z; −1 where there is none.
///
/// Producers choose the times of their records, up to the ends of the range. So nothing that is calculated with one traps:
/// what lies beyond an end is the end.
public struct Timestamp: Hashable, Comparable, Sendable {
    public var milliseconds: Int64

    public init(_ milliseconds: Int64) { self.milliseconds = milliseconds }

    public static let min = Timestamp(.min)
    public static let max = Timestamp(.max)

    public static func < (left: Timestamp, right: Timestamp) -> Bool { left.milliseconds < right.milliseconds }

    /// The milliseconds from `right` to `left`.
    public static func - (left: Timestamp, right: Timestamp) -> Int64 {
        let (difference, overflows) = left.milliseconds.subtractingReportingOverflow(right.milliseconds)
        return overflows ? (left < right ? .min : .max) : difference
    }

    /// So many milliseconds later.
    public static func + (time: Timestamp, milliseconds: Int64) -> Timestamp {
        let (sum, overflows) = time.milliseconds.addingReportingOverflow(milliseconds)
        return overflows ? (milliseconds < 0 ? .min : .max) : Timestamp(sum)
    }

    public static func += (time: inout Timestamp, milliseconds: Int64) { time = time + milliseconds }

    /// So many milliseconds earlier.
    public static func - (time: Timestamp, milliseconds: Int64) -> Timestamp {
        let (difference, overflows) = time.milliseconds.subtractingReportingOverflow(milliseconds)
        return overflows ? (milliseconds < 0 ? .max : .min) : Timestamp(difference)
    }
}

extension Timestamp: ExpressibleByIntegerLiteral {
    public init(integerLiteral milliseconds: Int64) { self.init(milliseconds) }
}

extension Timestamp: CustomStringConvertible {
    public var description: String { "\(milliseconds)" }
}

extension Timestamp: JSONRepresentable { package var json: JSONValue { milliseconds.json } }
