/// Escapes in arguments: `\n`, `\t`, `\r`, `\0`, `\\` and `\xNN`.
enum Escapes {
    private static let letters: [Unicode.Scalar: UInt8] = ["n": 0x0A, "t": 0x09, "r": 0x0D, "0": 0, "\\": 0x5C]

    /// The bytes `text` stands for; a backslash before anything else stands for itself.
    static func bytes(_ text: String) -> [UInt8] {
        var bytes: [UInt8] = []
        var rest = Array(text.utf8)[...]
        while let byte = rest.popFirst() {
            let letter: Unicode.Scalar? = byte == UInt8(ascii: "\\") ? rest.first.map { Unicode.Scalar($0) } : nil
            let digits = rest.dropFirst().prefix(2)
            if let letter, let value = letters[letter] {
                bytes.append(value)
                rest = rest.dropFirst()
            } else if letter == "x", digits.count == 2, digits.allSatisfy({ $0 >= UInt8(ascii: "0") }),
                let value = UInt8(String(decoding: digits, as: UTF8.self), radix: 16)
            {
                bytes.append(value)
                rest = rest.dropFirst(3)
            } else {
                bytes.append(byte)
            }
        }
        return bytes
    }
}
