extension String {
    /// Other text is normalized each time that it is hashed or compared.
    package var isASCII: Bool { utf8.allSatisfy { $0 < 0x80 } }

    /// Whether it is too slow for a name that is looked up with every request.
    package var isSlowToHash: Bool { utf8.count > 512 && !isASCII }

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
    /// Whether more than so many bytes in a row are not ASCII, and may be marks: a cheaper question than `isStreamSafe`.
    @inline(never)
    package func hasWord(longerThan limit: Int) -> Bool {
        var count = 0
        for byte in self {
            count = byte < 0x80 ? 0 : count &+ 1
            if count > limit { return true }
        }
        return false
    }
}
