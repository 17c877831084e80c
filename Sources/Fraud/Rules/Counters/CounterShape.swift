public import Basics
public import Events

/// What a counter keeps, whatever it is told to count.
public struct CounterShape: Sendable, Equatable {
    public enum Measure: UInt8, Sendable, CaseIterable, ByteCodable {
        case count, sum, distinct, sinceFirst, sinceLast, last
    }

    public static let windows: ClosedRange<Int64> = 60_000_000...90 * Limits.dayMicroseconds
    public static let capacities = 100...20_000_000
    public static let defaultCapacity = 2_500_000
    /// Cells outlive their window by this, for late payments. One of the days is the lead that a payment's time may have.
    public static let graceMicroseconds = 4 * Limits.dayMicroseconds

    public let measure: Measure
    public let windowMicroseconds: Int64
    /// It limits nothing. Stored counters have it in their identity and in their bytes, and a new text can't set it.
    public var capacity = defaultCapacity
    /// The customer is the key or a part of it. An erasure finds such cells.
    public var isByUser = false
    /// Some events make it start again. It then has a cell for each event.
    public var resets = false
    /// It gives a time, and events may be taken back: see `Counter+Events`.
    @usableFromInline package var hasExactTimes = false

    package init(
        measure: Measure, windowMicroseconds: Int64, capacity: Int = defaultCapacity, isByUser: Bool = false,
        resets: Bool = false
    ) {
        self.measure = measure
        self.windowMicroseconds = windowMicroseconds
        self.capacity = capacity
        self.isByUser = isByUser
        self.resets = resets
    }

    @inlinable package var hasCellPerEvent: Bool { resets || hasExactTimes }

    /// A key for two things together. A customer's keys all end with the same 32 bits.
    @inlinable
    package func key(_ key: UInt64, with other: UInt64) -> UInt64 {
        let mixed = Mathematics.mixed(key &+ Mathematics.mixed(other))
        return isByUser ? mixed << 32 | key & 0xFFFF_FFFF : mixed
    }
}
