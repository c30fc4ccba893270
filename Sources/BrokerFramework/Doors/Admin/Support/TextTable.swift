/// Columns of text, as wide as they must be.
enum TextTable {
    /// Names are anybody's choice, and must not speak to the terminal.
    static func escaped(_ name: String) -> String {
        name.unicodeScalars.map {
            $0.properties.generalCategory == .control ? $0.escaped(asASCII: true) : String($0)
        }.joined()
    }

    /// The rows, one per line, without blanks at the end. Nil stands as a dash.
    static func lines(_ header: [String], _ body: [[String?]]) -> [String] {
        let cells: [[String]] = body.map { row in row.map { escaped($0 ?? "-") } }
        let rows = [header] + cells
        let columns = rows.map(\.count).max() ?? 0
        let widths = (0..<columns).map { column in rows.map { column < $0.count ? $0[column].count : 0 }.max() ?? 0 }
        return rows.map { row in
            let padded = zip(row.dropLast(), widths).map { $0 + String(repeating: " ", count: $1 - $0.count + 2) }
            return (padded + row.suffix(1)).joined()
        }
    }
}

extension Output {
    /// A table with a row for each item, each line behind `indent` blanks.
    mutating func table<Item>(
        _ items: some Sequence<Item>, _ header: [String], indent: Int = 0, row: (Item) -> [String?]
    ) {
        for (index, text) in TextTable.lines(header, items.map(row)).enumerated() {
            line(String(repeating: " ", count: indent) + (index == 0 ? Style.heading(text) : text))
        }
    }
}
