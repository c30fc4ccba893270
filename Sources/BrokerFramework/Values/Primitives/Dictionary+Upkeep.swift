extension Dictionary where Value == Int {
    /// Changes the count of a key. One whose count comes to zero is forgotten.
    @inlinable
    package mutating func add(_ more: Int, to key: Key) {
        let sum = self[key, default: 0] + more
        self[key] = sum == 0 ? nil : sum
    }
}

extension Dictionary {
    /// Gives back the memory of entries that are gone, once they are the most: by itself a dictionary never shrinks, and clients can
    /// fill one after the other of those that there are many of. Answers whether it did.
    @inlinable @discardableResult
    package mutating func trim() -> Bool {
        guard capacity > 12, count < capacity / 4 else { return false }
        self = Dictionary(uniqueKeysWithValues: lazy.map { ($0.key, $0.value) })
        return true
    }
}
