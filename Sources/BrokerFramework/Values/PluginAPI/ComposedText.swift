extension String {
    /// Whether no other sequence of bytes is the same text to Swift, as `é` is in two spellings, or the sign for Kelvin and `K`.
    ///
    /// Names that something is allowed or denied by must be so: two that are equal could else be judged as two. A few rare
    /// texts that are in composed form (NFC) count as if they were not.
    package var isComposed: Bool {
        if utf8.allSatisfy({ $0 < 0x80 }) { return true }
        var previous: Unicode.Scalar = " "
        for scalar in unicodeScalars {
            guard scalar.stays(behind: previous) else { return false }
            previous = scalar
        }
        return true
    }
}

extension Unicode.Scalar {
    /// Whether it neither joins what is before it, nor changes places with that, nor stands for another (UAX #15).
    fileprivate func stays(behind previous: Unicode.Scalar) -> Bool {
        if value < 0x80 { return true }
        let (own, before) = (properties.canonicalCombiningClass, previous.properties.canonicalCombiningClass)
        guard own == .notReordered || own >= before, !properties.isFullCompositionExclusion else { return false }
        // What a later version of Unicode joins is not known here.
        guard let age = properties.age, age.major <= 16 else { return false }
        switch value {
        // Common in the scripts of South Asia, where they join only a few letters.
        case 0x093C, 0x09BE, 0x09D7, 0x0B3E, 0x0B56, 0x0B57, 0x0BBE, 0x0BD7, 0x0CC2, 0x0CD5, 0x0CD6, 0x0D3E, 0x0D57,
            0x0DCA, 0x0DCF, 0x0DDF, 0x102E:
            return (own == .notReordered || before == .notReordered) && !Self.joined.contains(previous.value)
        case 0x0300...0x0345, 0x0653...0x0655, 0x0C56, 0x3099, 0x309A, 0x110BA: return false
        case 0x1161...0x1175, 0x11A8...0x11C2, 0x1611E...0x16129, 0x16D67...0x16D68: return false
        default: return !Self.joining.contains(value)
        }
    }

    private static let joined: Set<UInt32> = [
        0x0928, 0x0930, 0x0933, 0x09C7, 0x0B47, 0x0B92, 0x0BC6, 0x0BC7, 0x0CBF, 0x0CC6, 0x0CCA, 0x0D46, 0x0D47, 0x0DD9,
        0x0DDC, 0x1025,
    ]

    /// Vowel signs that join the letter before them, though they are no combining marks (NFC_Quick_Check=Maybe).
    private static let joining: Set<UInt32> = [
        0x1B35, 0x11127, 0x1133E, 0x11357, 0x114B0, 0x114BA, 0x114BD, 0x115AF, 0x11930, 0x113B8, 0x113BB,
        0x113C2, 0x113C5, 0x113C7, 0x113C8, 0x113C9,
    ]
}
