import BrokerMetrics
import Foundation

/// A dashboard for Grafana with every metric of the catalogue: on top what should be 0, then the rest, section by section.
enum Dashboard {
    private typealias Object = [String: Any]

    static func text() throws -> String {
        var (panels, place) = ([Object](), (x: 0, y: 0))
        func add(_ panel: Object, width: Int, height: Int) {
            if place.x + width > 24 { place = (0, place.y + height) }
            let grid = ["x": place.x, "y": place.y, "w": width, "h": height]
            panels.append(panel.merging(["id": panels.count + 1, "gridPos": grid]) { $1 })
            place.x += width
        }
        func begin(_ title: String) {
            place = (0, place.y + 8)
            add(["type": "row", "title": title, "collapsed": false, "panels": [Object]()], width: 24, height: 1)
            place = (0, place.y + 1)
        }
        let (alarming, others) = (Metric.catalogue.filter(\.shouldBeZero), Metric.catalogue.filter { !$0.shouldBeZero })
        begin("Should be 0")
        for metric in alarming { add(panel(metric, "stat"), width: 4, height: 4) }
        var section = ""
        for metric in others {
            if metric.section != section {
                section = metric.section
                begin(section)
            }
            add(panel(metric, "timeseries"), width: 8, height: 7)
        }
        let dashboard: Object = [
            "title": "Broker", "uid": "broker", "schemaVersion": 39, "refresh": "10s", "tags": ["kafka"],
            "time": ["from": "now-1h", "to": "now"], "panels": panels,
            "templating": [
                "list": [
                    ["name": "datasource", "type": "datasource", "query": "prometheus"],
                    [
                        "name": "instance", "type": "query",
                        "query": "label_values(kafka_server_kafkaserver_brokerstate, instance)",
                        "datasource": source, "includeAll": true, "multi": true,
                        "current": ["text": "All", "value": "$__all"],
                        "refresh": 2,
                    ],
                ]
            ],
        ]
        let data = try JSONSerialization.data(
            withJSONObject: dashboard, options: [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes])
        return String(decoding: data, as: UTF8.self) + "\n"
    }

    private static var source: [String: String] { ["type": "prometheus", "uid": "${datasource}"] }

    private static func panel(_ metric: Metric, _ type: String) -> Object {
        var defaults: Object = ["unit": metric.grafanaUnit, "min": 0]
        if metric.shouldBeZero {
            let steps: [Object] = [["color": "green", "value": NSNull()], ["color": "red", "value": 1]]
            defaults["thresholds"] = ["mode": "absolute", "steps": steps]
        }
        let target: Object = ["refId": "A", "datasource": source, "expr": metric.query, "legendFormat": metric.legend]
        return [
            "type": type, "title": metric.title, "description": metric.help, "datasource": source, "targets": [target],
            "fieldConfig": ["defaults": defaults, "overrides": [Object]()],
        ]
    }
}

extension Metric {
    fileprivate var shouldBeZero: Bool { help.hasSuffix("Should be 0.") }

    /// `kafka_server_replicamanager_leadercount` is about the `replicamanager`.
    fileprivate var section: String {
        let parts = name.split(separator: "_")
        return parts.first == "kafka" ? String(parts[2]) : parts.first == "broker" ? "broker" : "process"
    }

    fileprivate var title: String {
        let parts = name.split(separator: "_")
        return parts.dropFirst(parts.first == "kafka" ? 3 : 1).filter { $0 != "total" }.joined(separator: " ")
    }

    /// What samples are told apart by: the first label, or the broker.
    private var key: String { labels.first ?? "instance" }
    fileprivate var legend: String { "{{\(key)}}" }

    fileprivate var grafanaUnit: String {
        switch (unit, kind) {
        case ("bytes", .counter): "Bps"
        case ("bytes", _): "bytes"
        case ("milliseconds", _): "ms"
        case ("seconds", .gauge): "s"
        case (_, .counter): "cps"
        default: "short"
        }
    }

    fileprivate var query: String {
        // A sample without its label is the sum of the others.
        let chosen = #"{instance=~"$instance""# + (labels.isEmpty ? "}" : #",\#(key)!=""}"#)
        let rate = "rate(\(name)\(chosen)[$__rate_interval])"
        return switch kind {
        case .counter: "topk(10, sum by (\(key)) (\(rate)))"
        case .gauge where name.hasSuffix("remaining_seconds"): "bottomk(10, min by (\(key)) (\(name)\(chosen)))"
        case .gauge where unit == "seconds": "topk(10, max by (\(key)) (\(name)\(chosen)))"
        case .gauge: "topk(10, sum by (\(key)) (\(name)\(chosen)))"
        case .histogram:
            "topk(10, histogram_quantile(0.99, sum by (\(key), le) (rate(\(name)_bucket\(chosen)[$__rate_interval]))))"
        case .summary:
            "sum by (\(key)) (rate(\(name)_sum\(chosen)[$__rate_interval])) / sum by (\(key)) (rate(\(name)_count\(chosen)[$__rate_interval]))"
        }
    }
}
