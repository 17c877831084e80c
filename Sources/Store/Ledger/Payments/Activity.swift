public import Basics
import Detection

/// Counts the payments that the cluster has accepted over time, by decision. A payment counts at the time of its log
/// entry.
public struct Activity: Sendable, Equatable {
    public enum Step: String, Sendable, CaseIterable {
        case minute, hour

        private static let minuteMicroseconds: Int64 = 60_000_000
        private static let hourMicroseconds: Int64 = 3_600_000_000
        /// Minutes are kept for a day.
        private static let minutesKept = 24 * 60
        /// Hours are kept for 90 days.
        private static let hoursKept = 90 * 24

        public var microseconds: Int64 { self == .minute ? Self.minuteMicroseconds : Self.hourMicroseconds }
        /// The number of steps that are kept.
        public var kept: Int { self == .minute ? Self.minutesKept : Self.hoursKept }
    }

    public struct Payments: Sendable, Equatable {
        public fileprivate(set) var approve: UInt32 = 0
        public fileprivate(set) var review: UInt32 = 0
        public fileprivate(set) var block: UInt32 = 0
        public fileprivate(set) var challenge: UInt32 = 0
    }

    /// Earlier payments are not counted.
    private let startMicroseconds: Int64
    private var minutes = ActivityRing(.minute)
    private var hours = ActivityRing(.hour)

    init(startMicroseconds: Int64) { self.startMicroseconds = startMicroseconds }

    /// The payments of each step up to that of `now`, oldest first, and the time at which the first step begins.
    /// - Parameter now: not before the latest entry.
    public func payments(per step: Step, through now: Int64) -> (fromMicroseconds: Int64, payments: [Payments]) {
        let last = now / step.microseconds
        let first = max(last - Int64(step.kept) + 1, min(startMicroseconds / step.microseconds, last))
        let ring = step == .minute ? minutes : hours
        return (first * step.microseconds, (first...last).map { ring[$0] })
    }

    mutating func count(_ records: some Sequence<LedgerRecord>, at time: Int64) {
        minutes.count(records, at: time)
        hours.count(records, at: time)
    }
}

/// A ring buffer with the payments of the latest steps.
///
/// A step overwrites the slot of the step that is a whole ring older. Each slot names its step, so a stale slot reads
/// as empty and needs no clearing. An entry therefore changes one slot, however far the time has jumped.
private struct ActivityRing: Sendable, Equatable {
    struct Slot: Sendable, Equatable {
        /// The number of the step since 1970.
        var step: Int64 = 0
        var payments = Activity.Payments()
    }

    private let step: Activity.Step
    private var slots: [Slot]
    /// The newest step, which overrides its element of `slots`. It is kept apart because every entry changes a copy of
    /// the state, and would otherwise copy all slots.
    private var latest: Slot?

    init(_ step: Activity.Step) {
        self.step = step
        slots = [Slot](repeating: Slot(), count: step.kept)
    }

    private func position(of number: Int64) -> Int { Int(number % Int64(slots.count)) }

    subscript(number: Int64) -> Activity.Payments {
        let index = position(of: number)
        let slot = if let latest, position(of: latest.step) == index { latest } else { slots[index] }
        return slot.step == number ? slot.payments : Activity.Payments()
    }

    mutating func count(_ records: some Sequence<LedgerRecord>, at time: Int64) {
        let number = time / step.microseconds
        var payments = self[number]
        for record in records {
            switch record.decision {
            case .approve: payments.approve &+= 1
            case .review: payments.review &+= 1
            case .block: payments.block &+= 1
            case .challenge: payments.challenge &+= 1
            }
        }
        if let latest, latest.step != number { slots[position(of: latest.step)] = latest }
        latest = Slot(step: number, payments: payments)
    }

    /// The slots that have payments.
    private var filled: [Slot] {
        var slots = slots
        if let latest { slots[position(of: latest.step)] = latest }
        return slots.filter { $0.payments != Activity.Payments() }
    }

    static func == (left: Self, right: Self) -> Bool {
        (left.latest == right.latest && left.slots == right.slots) || left.filled == right.filled
    }
}

// MARK: - Bytes

extension Activity: ByteCodable {
    public static var minimumByteCount: Int { 16 }

    public func encode(into writer: inout ByteWriter) {
        writer.write(startMicroseconds)
        for ring in [minutes, hours] { ring.encode(into: &writer) }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        startMicroseconds = try reader.read()
        try minutes.decode(from: &reader)
        try hours.decode(from: &reader)
    }

    /// A checkpoint has the counts of challenges in a part of their own: see `ControlState.parts`.
    func encodeChallenges(into writer: inout ByteWriter) { writer.put(minutes.challenges, hours.challenges) }

    mutating func decodeChallenges(from reader: inout ByteReader) throws(MalformedBytes) {
        let ofMinutes: [UInt64] = try reader.next()
        let ofHours: [UInt64] = try reader.next()
        minutes.challenges = ofMinutes
        hours.challenges = ofHours
    }
}

extension ActivityRing {
    /// The width in bits of the count in an element of `challenges`.
    private static let countBits: UInt64 = 32

    /// One number for each step that has challenges, with the step in its upper half and the count in its lower half.
    var challenges: [UInt64] {
        get {
            filled.filter { $0.payments.challenge > 0 }.map {
                UInt64($0.step) << Self.countBits | UInt64($0.payments.challenge)
            }
        }
        set {
            for number in newValue {
                let step = Int64(number >> Self.countBits)
                slots[position(of: step)].payments.challenge = UInt32(truncatingIfNeeded: number)
            }
        }
    }

    func encode(into writer: inout ByteWriter) { writer.writeArray(filled) }

    mutating func decode(from reader: inout ByteReader) throws(MalformedBytes) {
        for slot in try reader.readArray(of: Slot.self, atMost: slots.count) {
            guard slot.step >= 0 else { throw MalformedBytes(offset: reader.offset, reason: "a time before 1970") }
            slots[position(of: slot.step)] = slot
        }
    }
}

extension ActivityRing.Slot: ByteCodable {
    static var minimumByteCount: Int { 20 }

    func encode(into writer: inout ByteWriter) { writer.put(step, payments.approve, payments.review, payments.block) }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        step = try reader.read()
        payments.approve = try reader.read()
        payments.review = try reader.read()
        payments.block = try reader.read()
    }
}
