extension StringProtocol {
    /// The text as it may stand in a message: what a client sent can be as long as a frame, and a message must not be.
    ///
    /// At most 100 Unicode scalars, an ellipsis for the rest; a question mark in place of what would begin a line of its own, or
    /// speak to a terminal.
    package var excerpt: String {
        let limit = 100
        // A request may have one made for each of its items, and scalars are slow.
        let plain = utf8.withContiguousStorageIfAvailable { bytes -> String? in
            let start = UnsafeBufferPointer(rebasing: bytes.prefix(limit))
            guard start.allSatisfy({ $0 >= 0x20 && $0 < 0x7F }) else { return nil }
            return String(decoding: start, as: UTF8.self) + (bytes.count > limit ? "…" : "")
        }
        if case let plain?? = plain { return plain }
        // Not characters: one of them can be of any length.
        let shown = String(String.UnicodeScalarView(unicodeScalars.prefix(limit).map { $0.isControl ? "?" : $0 }))
        return unicodeScalars.dropFirst(limit).isEmpty ? shown : shown + "…"
    }
}

extension Unicode.Scalar {
    fileprivate var isControl: Bool {
        value < 0x20 || (0x7F...0x9F).contains(value) || value == 0x2028 || value == 0x2029
    }
}
