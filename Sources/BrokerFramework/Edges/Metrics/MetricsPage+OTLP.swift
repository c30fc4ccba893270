internal import BrokerPrimitives

extension MetricsPage {
    /// The page as a request of OpenTelemetry's protocol in JSON (OTLP 1, `ExportMetricsServiceRequest`).
    ///
    /// - Parameters:
    ///   - resource: whose metrics they are, such as `service.name`.
    ///   - start: since when is counted, and `time`, as of when; both in milliseconds since 1970.
    package func openTelemetry(
        of resource: [(name: String, value: String)], since start: Int64, at time: Int64
    ) -> [UInt8] {
        let times = #""startTimeUnixNano":"\#(start)000000","timeUnixNano":"\#(time)000000""#
        let metrics = all(in: Metric.catalogue).map { metric, samples in
            let points = samples.map { sample in
                "{\(times),\(Self.attributes(zip(metric.labels, sample.labels))),\(Self.members(of: sample.value))}"
            }
            let data = #""dataPoints":[\#(points.joined(separator: ","))]"#
            let typed =
                switch metric.kind {
                case .gauge: #""gauge":{\#(data)}"#
                case .counter: #""sum":{"aggregationTemporality":2,"isMonotonic":true,\#(data)}"#
                case .histogram: #""histogram":{"aggregationTemporality":2,\#(data)}"#
                case .summary: #""summary":{\#(data)}"#
                }
            let unit = metric.unit.map { #""unit":\#(Self.code(of: $0).json),"# } ?? ""
            return
                #"{"name":\#(metric.name.json),"description":\#(metric.help.json),\#(unit)\#(typed)}"#
        }
        let owner = Self.attributes(resource.map { ($0.name, $0.value) })
        let scope = #"{"scope":{"name":"broker"},"metrics":[\#(metrics.joined(separator: ","))]}"#
        return Array(#"{"resourceMetrics":[{"resource":{\#(owner)},"scopeMetrics":[\#(scope)]}]}"#.utf8)
    }

    private static func attributes(_ pairs: some Sequence<(String, String)>) -> String {
        let all = pairs.map { #"{"key":\#($0.json),"value":{"stringValue":\#($1.json)}}"# }
        return #""attributes":[\#(all.joined(separator: ","))]"#
    }

    private static func members(of value: Sample.Value) -> String {
        switch value {
        // Protobuf's JSON takes numbers as text, and has words for those that are none.
        case .number(let number):
            #""asDouble":"\#(["+Inf": "Infinity", "-Inf": "-Infinity"][number] ?? number)""#
        case .total(let sum, let count): #""count":"\#(count)","sum":\#(sum.isFinite ? "\(sum)" : "\"NaN\"")"#
        case .durations(let durations):
            #""count":"\#(durations.total)","sum":\#(Double(durations.nanoseconds) / 1e6),"#
                + #""bucketCounts":[\#(durations.counts.map { "\"\($0)\"" }.joined(separator: ","))],"#
                + #""explicitBounds":[\#(LatencyHistogram.milliseconds.joined(separator: ","))]"#
        }
    }

    /// Units as UCUM writes them, which OpenTelemetry asks for.
    private static func code(of unit: String) -> String {
        ["seconds": "s", "milliseconds": "ms", "bytes": "By"][unit] ?? "{\(unit)}"
    }
}
