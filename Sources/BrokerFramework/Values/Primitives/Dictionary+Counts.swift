extension Dictionary where Value == Int {
    /// Changes the count of a key. One whose count comes to zero is forgotten.
    @inlinable
    package mutating func add(_ more: Int, to key: Key) {
        let sum = self[key, default: 0] + more
        self[key] = sum == 0 ? nil : sum
    }
}
