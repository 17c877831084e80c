extension Placeholders {
    /// The indexes of the IP addresses and ranges that have only placeholders in them.
    package func coveredIndexes(among texts: [String]) -> [Int] {
        let own = values(for: Field.ip.rawValue).compactMap { IPRange($0) }
        return texts.indices.filter { index in
            guard let range = IPRange(texts[index]) else { return false }
            return own.contains { $0.bits <= range.bits && $0.contains(range.first) }
        }
    }
}
