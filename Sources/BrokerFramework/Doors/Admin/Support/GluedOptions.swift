/// Short options with their value glued to them, as users of kcat write them: `-K:`, `-o-10`, `-c5`.
enum GluedOptions {
    /// Each command's short options that take a value, with the long ones that mean the same. A long one takes any
    /// value behind its equals sign, one that begins with a dash, too.
    private static let valued: [String: [Character: String]] = [
        "produce": [
            "p": "partition", "k": "key", "K": "key-separator", "D": "delimiter", "H": "header", "c": "count",
            "z": "compression",
        ],
        "consume": [
            "p": "partition", "o": "from", "K": "key-separator", "D": "delimiter", "c": "count", "f": "format",
            "g": "group",
        ],
    ]
    /// What every command takes that talks to a cluster.
    private static let common: [Character: String] = ["b": "bootstrap-server"]

    /// The arguments with `-K:` as `--key-separator=:`; everything else as it is.
    static func separated(_ arguments: [String]) -> [String] {
        guard let command = arguments.first, !command.hasPrefix("-") else { return arguments }
        let options = (valued[command] ?? [:]).merging(common) { own, _ in own }
        var separated = arguments
        var isValue = false
        for (index, argument) in arguments.prefix(while: { $0 != "--" }).enumerated() {
            let letter: Character? = !isValue && argument.hasPrefix("-") ? argument.dropFirst().first : nil
            let option = letter.flatMap { options[$0] }
            let value = argument.dropFirst(2)
            isValue = option != nil && value.isEmpty
            guard let option, !isValue else { continue }
            separated[index] = "--\(option)=\(letter == "b" ? value.drop { $0 == "=" } : value)"
        }
        return separated
    }
}
