/// Keeps figures for each of the latest days, in a ring with one slot for each day.
///
/// The ring holds the `length` days up to and including `latest`. A slot is cleared before another day uses it.
protocol DayRing {
    /// The number of days, a power of two.
    static var length: Int32 { get }
    /// The last day with a slot.
    var latest: Int32 { get set }
    mutating func clear(slot: Int)
}

extension DayRing {
    static func slot(of day: Int32) -> Int { Int(day & (length - 1)) }

    func holds(_ day: Int32) -> Bool { day <= latest && day > latest - Self.length }

    /// Makes room for the day. Returns false if the day is too old for the ring.
    mutating func advance(to day: Int32) -> Bool {
        guard day > latest else { return holds(day) }
        clear(max(latest + 1, day - Self.length + 1)...day)
        latest = day
        return true
    }

    /// Forgets the days after `last`.
    mutating func end(with last: Int32) {
        guard latest > last else { return }
        clear(max(last + 1, latest - Self.length + 1)...latest)
        latest = last
    }

    private mutating func clear(_ days: ClosedRange<Int32>) {
        for day in days { clear(slot: Self.slot(of: day)) }
    }
}
