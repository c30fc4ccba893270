import BrokerMetrics
import Foundation
import Testing

/// What stands in `Deploy` about metrics, held against the catalogue.
struct DocumentationTests {
    private static let deploy = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent().appending(path: "Deploy")

    /// The catalogue as a table in Markdown.
    private var table: String {
        var text = "| metric | kind | labels | meaning |\n|---|---|---|---|\n"
        for metric in Metric.catalogue {
            let labels = metric.labels.map { "`\($0)`" }.joined(separator: ", ")
            let kind = metric.unit.map { "\(metric.kind.rawValue), \($0)" } ?? metric.kind.rawValue
            text += "| `\(metric.name)` | \(kind) | \(labels) | \(metric.help) |\n"
        }
        return text
    }

    @Test func `the table of metrics is the catalogue's`() throws {
        try check(
            "metrics.md",
            "# Metrics\n\nWhat `/metrics` tells. A sample without a label that stands here is over all of its values.\n\n"
                + table)
    }

    @Test func `the dashboard shows the catalogue`() throws { try check("grafana.json", try Dashboard.text()) }

    /// `WRITE_DOCS=1 swift test --filter DocumentationTests` writes the file anew.
    private func check(_ name: String, _ text: String) throws {
        let file = Self.deploy.appending(path: name)
        if ProcessInfo.processInfo.environment["WRITE_DOCS"] != nil {
            try text.write(to: file, atomically: true, encoding: .utf8)
        }
        #expect(try String(contentsOf: file, encoding: .utf8) == text, "run with WRITE_DOCS=1 to write it anew")
    }

    @Test func `alerts speak of metrics that there are`() throws {
        let text = try String(contentsOf: Self.deploy.appending(path: "alerts.yml"), encoding: .utf8)
        let names = text.matches(of: /\b(?:kafka|broker|process)_[a-z0-9_]+/).map { String($0.output) }
        #expect(names.count > 10)
        let known = Set(Metric.catalogue.flatMap { [$0.name, $0.name + "_bucket"] })
        for name in names { #expect(known.contains(name), "\(name)") }
    }
}
