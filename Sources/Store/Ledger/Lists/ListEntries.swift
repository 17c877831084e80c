import Detection

/// The entries of a list by their keys, in the order in which they were added.
///
/// Every payment waits while a list changes, so no change of one entry may walk or copy the others. Each entry gets a
/// rising serial number, and trees find it by that, by its key and by its end. Serial numbers are not encoded and may
/// differ between nodes: only their order counts.
struct ListEntries: Sendable, Equatable {
    typealias Entry = DetectionRegistry.ValueList.Value

    private struct End: Comparable {
        let time: Int64
        let key: UInt64

        static func < (one: End, other: End) -> Bool { (one.time, one.key) < (other.time, other.key) }
    }

    /// The entries themselves. The other trees are indexes, which `put` and `remove` keep in step with this one.
    private var bySerial = SortedTree<Int, Entry>()
    /// The serial number of each entry, by its key.
    private var serials = SortedTree<UInt64, Int>()
    private var ends = SortedTree<End, Void>()
    /// For each number, how many entries have it besides their own key. A merchant has the hash of its name, for
    /// example.
    private var secondaryNumbers = SortedTree<UInt64, Int>()
    private var nextSerial = 0

    var count: Int { bySerial.count }
    var isEmpty: Bool { count == 0 }
    var values: [Entry] { bySerial.map { $1 } }

    /// `Int64.max` if no entry has an end.
    var firstEnd: Int64 {
        var first = Int64.max
        ends.visit { end, _ in
            first = end.time
            return false
        }
        return first
    }

    subscript(key: UInt64) -> Entry? { serials[key].flatMap { bySerial[$0] } }

    /// The entries that have one of these keys, in the list's order.
    func entries(of keys: [UInt64]) -> [Entry] {
        Set(keys).compactMap { serials[$0] }.sorted().compactMap { bySerial[$0] }
    }

    /// The entries whose end is at or before this time, in the list's order.
    func entries(endedAt time: Int64) -> [Entry] {
        var keys: [UInt64] = []
        ends.visit { end, _ in
            guard end.time <= time else { return false }
            keys.append(end.key)
            return true
        }
        return entries(of: keys)
    }

    func page(offset: Int, limit: Int) -> [Entry] {
        var page: [Entry] = []
        var skipped = 0
        bySerial.visit { _, entry in
            guard page.count < limit else { return false }
            if skipped < offset { skipped += 1 } else { page.append(entry) }
            return true
        }
        return page
    }

    /// Whether rules find any entry by this number.
    func hasNumber(_ number: UInt64) -> Bool {
        secondaryNumbers[number] != nil || self[number]?.value.keys.contains(number) == true
    }

    func hasReason(among keys: Set<UInt64>) -> Bool {
        var isFound = false
        bySerial.visit { _, entry in
            isFound = entry.details.reason.map { keys.contains($0.key) } ?? false
            return !isFound
        }
        return isFound
    }

    /// An entry that replaces another keeps that one's position in the list.
    mutating func put(_ entry: Entry) {
        if let serial = serials[entry.value.key], let old = bySerial[serial] {
            updateIndexes(for: old, isPresent: false)
            bySerial[serial] = entry
        } else {
            serials[entry.value.key] = nextSerial
            bySerial[nextSerial] = entry
            nextSerial += 1
        }
        updateIndexes(for: entry, isPresent: true)
    }

    mutating func remove(_ key: UInt64) -> Entry? {
        guard let serial = serials[key], let entry = bySerial[serial] else { return nil }
        serials[key] = nil
        bySerial[serial] = nil
        updateIndexes(for: entry, isPresent: false)
        return entry
    }

    mutating func replaceTexts(_ replace: TextReplacement) {
        bySerial.replaceValues {
            Entry(value: $0.value.replacingText(replace), mark: $0.mark, details: $0.details.replacingText(replace))
        }
    }

    private mutating func updateIndexes(for entry: Entry, isPresent: Bool) {
        if let time = entry.details.until { ends[End(time: time, key: entry.value.key)] = isPresent ? () : nil }
        for number in entry.value.keys where number != entry.value.key {
            let count = (secondaryNumbers[number] ?? 0) + (isPresent ? 1 : -1)
            secondaryNumbers[number] = count > 0 ? count : nil
        }
    }

    static func == (one: ListEntries, other: ListEntries) -> Bool {
        one.count == other.count && (one.bySerial.hasSameNodes(as: other.bySerial) || one.values == other.values)
    }
}
