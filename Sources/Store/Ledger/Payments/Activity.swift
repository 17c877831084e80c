public import Basics
import Detection

/// How many payments the cluster has taken over time, by decision. The time is that of the log entry.
public struct Activity: Sendable, Equatable {
    public enum Step: String, Sendable, CaseIterable {
        case minute, hour

        public var microseconds: Int64 { self == .minute ? 60_000_000 : 3_600_000_000 }
        /// The steps of a day, or of 90 days.
        public var kept: Int { self == .minute ? 1_440 : 2_160 }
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

    mutating func note(_ records: some Sequence<LedgerRecord>, at time: Int64) {
        minutes.note(records, at: time)
        hours.note(records, at: time)
    }
}

/// The payments of the latest steps. A step takes the place of the one that is a whole ring older, so an entry changes one
/// place, however far the time has jumped.
private struct ActivityRing: Sendable, Equatable {
    struct Place: Sendable, Equatable {
        /// The number of the step since 1970.
        var step: Int64 = 0
        var payments = Activity.Payments()
    }

    private let step: Activity.Step
    private var places: [Place]
    /// Counts instead of its place. Every entry changes a copy of the state, and would otherwise copy all places.
    private var latest: Place?

    init(_ step: Activity.Step) {
        self.step = step
        places = [Place](repeating: Place(), count: step.kept)
    }

    private func position(of number: Int64) -> Int { Int(number % Int64(places.count)) }

    subscript(number: Int64) -> Activity.Payments {
        let index = position(of: number)
        let place = if let latest, position(of: latest.step) == index { latest } else { places[index] }
        return place.step == number ? place.payments : Activity.Payments()
    }

    mutating func note(_ records: some Sequence<LedgerRecord>, at time: Int64) {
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
        if let latest, latest.step != number { places[position(of: latest.step)] = latest }
        latest = Place(step: number, payments: payments)
    }

    /// The places that have payments.
    private var filled: [Place] {
        var places = places
        if let latest { places[position(of: latest.step)] = latest }
        return places.filter { $0.payments != Activity.Payments() }
    }

    static func == (left: Self, right: Self) -> Bool {
        (left.latest == right.latest && left.places == right.places) || left.filled == right.filled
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

    /// They stand apart, because version 0.2 has none.
    func encodeChallenges(into writer: inout ByteWriter) { writer.put(minutes.challenges, hours.challenges) }

    mutating func decodeChallenges(from reader: inout ByteReader) throws(MalformedBytes) {
        (minutes.challenges, hours.challenges) = try (reader.next(), reader.next())
    }
}

extension ActivityRing {
    /// The step in the upper half of each number, and its count in the lower one.
    var challenges: [UInt64] {
        get {
            filled.filter { $0.payments.challenge > 0 }.map { UInt64($0.step) << 32 | UInt64($0.payments.challenge) }
        }
        set {
            for number in newValue {
                places[position(of: Int64(number >> 32))].payments.challenge = UInt32(truncatingIfNeeded: number)
            }
        }
    }

    func encode(into writer: inout ByteWriter) { writer.writeArray(filled) }

    mutating func decode(from reader: inout ByteReader) throws(MalformedBytes) {
        for place in try reader.readArray(of: Place.self, atMost: places.count) {
            guard place.step >= 0 else { throw MalformedBytes(offset: reader.offset, reason: "a time before 1970") }
            places[position(of: place.step)] = place
        }
    }
}

extension ActivityRing.Place: ByteCodable {
    static var minimumByteCount: Int { 20 }

    func encode(into writer: inout ByteWriter) { writer.put(step, payments.approve, payments.review, payments.block) }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        step = try reader.read()
        payments.approve = try reader.read()
        payments.review = try reader.read()
        payments.block = try reader.read()
    }
}
