extension String {
    /// The order of `<` where names are ASCII. Others are not normalized for it, which takes fifty times as long.
    package func precedesByBytes(_ other: String) -> Bool {
        var (left, right) = (self, other)
        return left.withUTF8 { left in right.withUTF8 { left.lexicographicallyPrecedes($0) } }
    }
}

extension Sequence {
    /// For names that clients choose: a megabyte of those can take `<` ten seconds.
    package func sorted(byName name: (Element) -> String) -> [Element] {
        sorted { name($0).precedesByBytes(name($1)) }
    }
}
