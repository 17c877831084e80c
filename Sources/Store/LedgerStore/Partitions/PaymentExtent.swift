import Postgres

/// The days and ids that some payments have: all that `Partitions` must know before they are written.
package struct PaymentExtent: Equatable {
    private static let microsecondsPerDay: Int64 = 86_400_000_000

    /// The lowest and the highest id of each day of occurrence, by the day's first microsecond.
    private(set) var days: [Int64: ClosedRange<UInt128>] = [:]
    /// How many ids have a time after `Partitions.usualIDs`.
    private(set) var farIDs = 0
    /// Days since 1970.
    private var daysOfIDs: Set<UInt64> = []
    /// The beginning of a row that goes on in the next piece of COPY data.
    private var unread: [UInt8] = []
    private var headerBytesLeft = 19

    package init() {}

    package static func == (left: Self, right: Self) -> Bool {
        (left.days, left.farIDs, left.daysOfIDs) == (right.days, right.farIDs, right.daysOfIDs)
    }

    /// At least one id of each month that has any.
    var exampleIDs: [UInt128] { daysOfIDs.map { UInt128($0 * 86_400_000) << 80 } }

    package mutating func add(_ id: UInt128, occurredAtMicroseconds time: Int64) {
        let day = time - time % Self.microsecondsPerDay
        days[day] = (id...id).including(days[day])
        let usual = Partitions.usualIDs
        if id > usual.upperBound { farIDs += 1 }
        daysOfIDs.insert(UInt64(min(max(id, usual.lowerBound - 1), usual.upperBound + 1) >> 80) / 86_400_000)
    }

    /// Takes the next piece of `transactions` in PostgreSQL's binary COPY format, with the columns of `LedgerTable`. It
    /// skips what is malformed, which PostgreSQL refuses afterwards.
    package mutating func add(copyData piece: UnsafeRawBufferPointer) {
        let header = piece.prefix(headerBytesLeft)
        headerBytesLeft -= header.count
        let bytes = unread + piece.dropFirst(header.count)
        var start = 0
        bytes.withUnsafeBytes { bytes in
            while let end = addRow(bytes, at: start) { start = end }
        }
        unread = Array(bytes[start...])
    }

    /// Returns where the next row begins; nil if this one is incomplete.
    private mutating func addRow(_ bytes: UnsafeRawBufferPointer, at start: Int) -> Int? {
        func number<Number: FixedWidthInteger & BitwiseCopyable>(at offset: Int) -> Number? {
            guard offset + MemoryLayout<Number>.size <= bytes.count else { return nil }
            return Number(bigEndian: bytes.loadUnaligned(fromByteOffset: offset, as: Number.self))
        }
        guard let fields: Int16 = number(at: start) else { return nil }
        var (end, id, time): (Int, UInt128?, Int64?) = (start + 2, nil, nil)
        for field in 0..<max(0, fields) {
            guard let length: Int32 = number(at: end) else { return nil }
            if field == 0, length == 16 { id = number(at: end + 4) }
            if field == 4, length == 8 { time = number(at: end + 4) }
            end += 4 + max(0, Int(length))
        }
        guard end <= bytes.count else { return nil }
        if let id, let time { add(id, occurredAtMicroseconds: PostgresEpoch.decode(time)) }
        return end
    }
}

extension ClosedRange {
    /// The smallest range that has both.
    func including(_ other: Self?) -> Self {
        other.map { Swift.min(lowerBound, $0.lowerBound)...Swift.max(upperBound, $0.upperBound) } ?? self
    }
}
