extension String {
    /// Whether at most 30 marks stand in a row (UAX #15). To hash or compare a string sorts each such row, in quadratic time.
    package var isStreamSafe: Bool {
        var count = 0
        return unicodeScalars.allSatisfy { scalar in
            let facts = scalar.properties
            let isMark = !scalar.isASCII && (facts.isGraphemeExtend || facts.canonicalCombiningClass != .notReordered)
            count = isMark ? count + 1 : 0
            return count <= 30
        }
    }
}

extension UnsafeRawBufferPointer {
    /// Whether text has room for a thousand marks in a row: a cheaper question than `isStreamSafe`, for text of any length.
    @inline(never)
    package var hasEndlessWord: Bool {
        var count = 0
        for byte in self {
            count = byte < 0x80 ? 0 : count &+ 1
            if count > 2048 { return true }
        }
        return false
    }
}
