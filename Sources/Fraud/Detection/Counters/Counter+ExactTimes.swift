/// `since` for events that a later outcome or label may take back.
///
/// A cell that keeps only the first and the last time of its slot can't know what remains when one of them goes. So these
/// counters count the events of each microsecond. To keep a busy key fast, and to spread it over the shards, the counts
/// form a tree of three levels: spans of about 1/64 of the window, spans of 1/64 of those, and microseconds. A span's cell
/// is at its last microsecond, and its children have a key of their own. Cells hold only counts, so any order of
/// additions and removals gives the same tree.
extension Counter {
    private static let leafLevel = 2

    /// The bits of a time that lie within one span of this level.
    private func spanMask(atLevel level: Int) -> Int64 {
        level == Self.leafLevel ? 0 : Int64.max >> (reach.leadingZeroBitCount + 5 + 6 * level)
    }

    mutating func addExactTime(of event: Contribution, sign: Int32, isNews: Bool) {
        var parent = event.key
        for level in 0...Self.leafLevel {
            let end = event.timeMicroseconds | spanMask(atLevel: level)
            update(parent, at: end, isNews: isNews) { $0.add(sign) }
            parent = key(parent, with: UInt64(end))
        }
    }

    func exactSecondsSince(_ key: UInt64, at time: Int64) -> Double {
        outermostTime(under: key, in: window(endingAt: time), level: 0).map { Double((time - $0) / 1_000) / 1_000 }
            ?? .nan
    }

    /// The time of the first or the last event among these times.
    private func outermostTime(under parent: UInt64, in times: ClosedRange<Int64>, level: Int) -> Int64? {
        let mask = spanMask(atLevel: level)
        let wantsLast = shape.measure == .sinceLast
        var low = times.lowerBound
        var high = times.upperBound | mask
        // A span at the edge may have all its events outside the times. Its neighbour is next then.
        while low <= high {
            var found: Int64?
            forEachCell(of: parent, in: low...high) { if $0.count > 0, wantsLast || found == nil { found = $0.slot } }
            guard let end = found, level < Self.leafLevel else { return found }
            let span = times.clamped(to: end - mask...end)
            if let time = outermostTime(under: key(parent, with: UInt64(end)), in: span, level: level + 1) {
                return time
            }
            if wantsLast { high = end - 1 } else { low = end + 1 }
        }
        return nil
    }
}
