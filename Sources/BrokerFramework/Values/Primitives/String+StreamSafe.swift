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
