extension MetricsPage {
    /// What Prometheus reads.
    package enum Format: Sendable {
        /// Prometheus' text format 0.0.4.
        case text
        /// OpenMetrics 1.0.0.
        case openMetrics

        package var contentType: String {
            switch self {
            case .text: "text/plain; version=0.0.4; charset=utf-8"
            case .openMetrics: "application/openmetrics-text; version=1.0.0; charset=utf-8"
            }
        }
    }

    /// The page in the order of `catalogue`, and what is not in it behind; metrics without samples are left out.
    package func text(_ format: Format, catalogue: [Metric] = Metric.catalogue) -> [UInt8] {
        var page = ""
        for (metric, samples) in all(in: catalogue) {
            let family = Self.family(metric, format)
            page += "# HELP \(family) \(Self.escaped(metric.help, quotes: format == .openMetrics))\n"
            page += "# TYPE \(family) \(metric.kind.rawValue)\n"
            for sample in samples { Self.write(sample, of: metric, to: &page) }
        }
        if format == .openMetrics { page += "# EOF\n" }
        return Array(page.utf8)
    }

    /// OpenMetrics names a counter without the suffix of its samples.
    private static func family(_ metric: Metric, _ format: Format) -> String {
        guard format == .openMetrics, metric.kind == .counter, metric.name.hasSuffix("_total") else {
            return metric.name
        }
        return String(metric.name.dropLast("_total".count))
    }

    private static func write(_ sample: Sample, of metric: Metric, to page: inout String) {
        let labels: [String] = zip(metric.labels, sample.labels).map { "\($0)=\"\(escaped($1, quotes: true))\"" }
        func line(_ suffix: String, _ value: String, below bound: String? = nil) {
            let all: [String] = bound.map { labels + ["le=\"\($0)\""] } ?? labels
            let braced = all.isEmpty ? "" : "{\(all.joined(separator: ","))}"
            page += "\(metric.name)\(suffix)\(braced) \(value)\n"
        }
        switch sample.value {
        case .number(let value): line("", value)
        case .total(let sum, let count):
            line("_sum", text(sum))
            line("_count", "\(count)")
        case .durations(let durations):
            var cumulated: UInt64 = 0
            for (count, bound) in zip(durations.counts, LatencyHistogram.milliseconds + ["+Inf"]) {
                cumulated &+= count
                line("_bucket", "\(cumulated)", below: bound)
            }
            line("_sum", text(Double(durations.nanoseconds) / 1e6))
            line("_count", "\(cumulated)")
        }
    }

    private static func escaped(_ text: String, quotes: Bool) -> String {
        var line = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\\": line += "\\\\"
            case "\n": line += "\\n"
            case "\"" where quotes: line += "\\\""
            default: line.unicodeScalars.append(scalar)
            }
        }
        return line
    }
}
