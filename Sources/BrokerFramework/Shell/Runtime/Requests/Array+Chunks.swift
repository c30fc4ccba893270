extension Array {
    /// The elements in their order, so many at a time; the last chunk may have fewer.
    func chunks(ofCount size: Int) -> some Sequence<ArraySlice<Element>> {
        stride(from: 0, to: count, by: size).lazy.map { start in self[start..<Swift.min(start + size, self.count)] }
    }
}
