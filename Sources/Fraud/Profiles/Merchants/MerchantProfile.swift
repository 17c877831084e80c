public import Basics
import Events
import RecordStore

/// Statistics of a merchant's payments and their labels, applied in log order.
///
/// Labels arrive late, out of order, and never for all payments, and an unlabelled payment is not necessarily genuine.
/// So the profile does not depend on the present time. Labels count on the day of their payment, and the windows of the
/// fraud shares end with the merchant's latest labelled payment, which may be long ago
/// (`Feature.merchantLabelAgeDays`). A share is frauds among the payments of those days that went through. If every
/// payment is labelled after a week, it is the share of a week ago. If only frauds are labelled, it is a lower bound.
///
/// A run consists of the latest frauds, by payment time, without a known genuine payment in between. A run also ends
/// after a pause of `runPauseDays`, because some clusters never label a payment as genuine.
///
/// A profile always takes `byteCount` bytes (1.9 KB). It holds 64 days of counts and the last 64 labelled payments by
/// payment time. Labels of older payments change only the daily counts.
public struct MerchantProfile: Sendable {
    public static let maximumLabelled = 64
    static let runPauseDays: Float = 21

    /// Bytes of one profile in memory, without its record's entry.
    public static var byteCount: Int { MemoryLayout<MerchantState>.stride }

    private var box = Box(MerchantState())

    public init() {}

    init(_ state: MerchantState) { box = Box(state) }

    @inline(__always)
    var state: MerchantState {
        _read { yield box.value }
        _modify { yield &box.value }
    }

    /// The payments that went through.
    public var count: Int64 { state.count }
    /// The earliest and the latest time of a payment; 0 without payments.
    public var firstOccurredAtMicroseconds: Int64 { state.firstAt }
    public var lastOccurredAtMicroseconds: Int64 { state.lastAt }
    /// Remembered labelled payments, and the frauds among them.
    public var labelledCount: Int { state.labelled.count }
    public var knownFrauds: Int {
        (0..<state.labelled.count).count { state.labelled[$0].isFraud }
    }
    /// The time of the latest labelled payment; nil if there is none.
    public var lastLabelledAtMicroseconds: Int64? { state.labelled.last?.at }

    /// The latest frauds by payment time, without a known genuine payment in between.
    public struct Run: Sendable, Equatable {
        public internal(set) var length = 0
        /// Frauds that their users' own behaviour does not explain.
        public internal(set) var unexplained = 0
        /// The first fraud's time; zero if there is none.
        public internal(set) var startMicroseconds: Int64 = 0
        /// The latest payment known to be genuine, before the run; nil if none is remembered.
        public internal(set) var genuineMicroseconds: Int64?
    }

    public var run: Run { state.run }
}

extension MerchantProfile: Equatable {
    /// Compares the encoded bytes.
    public static func == (one: Self, other: Self) -> Bool { one.encoded == other.encoded }
}

extension MerchantProfile: ByteCodable {
    /// Writes the fixed numbers first, then the labelled payments with their count. Equal profiles give equal bytes.
    public func encode(into writer: inout ByteWriter) {
        ProfileWriter.append(to: &writer, atMost: Self.byteCount) { state.encode(into: &$0) }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) { self.init(try MerchantState(from: &reader)) }

    /// An empty profile has this many bytes beside its days.
    private static let fixedByteCount = 53
    /// The capacity that is reserved to encode a profile.
    private static let usualByteCount = 1280
    /// The bytes of an empty profile.
    public static let minimumByteCount = fixedByteCount + MerchantDays.byteCount

    var encoded: [UInt8] {
        var writer = ByteWriter(reservingCapacity: Self.usualByteCount)
        encode(into: &writer)
        return writer.bytes
    }
}

extension MerchantState {
    /// If this bit is set in the number of labels, the `Additions` follow the labels. Stored profiles may lack them.
    private static let hasAdditions: UInt8 = 128
    /// If the profile begins with this marker instead of its count, which is never negative, the newcomers come first.
    private static let hasNewcomers: Int64 = -1

    func encode(into writer: inout ProfileWriter) {
        if let newcomers {
            writer.write(Self.hasNewcomers)
            newcomers.encode(into: &writer)
        }
        writer.write(count)
        writer.write(firstAt)
        writer.write(lastAt)
        writer.write(meanLog)
        writer.write(deviationLog)
        writer.write(hour)
        writer.write(hourCount)
        writer.write(previousHourCount)
        days.encode(into: &writer)
        writer.write(UInt8(labelled.count) | (additions == nil ? 0 : Self.hasAdditions))
        for position in 0..<labelled.count { writer.write(labelled[position].rawValue) }
        guard let additions else { return }
        writer.write(additions.attempts)
        writer.write(additions.allLabelsThrough)
        for slot in 0..<Int(MerchantDays.length) {
            writer.write(days.declined[slot])
            writer.write(days.stopped[slot])
        }
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        if try reader.skip(marker: Self.hasNewcomers) { newcomers = try Newcomers(from: &reader) }
        count = try reader.readPayments()
        firstAt = try reader.readTime()
        lastAt = try reader.readTime()
        meanLog = try reader.readNumber()
        deviationLog = try reader.readNumber(notBelow: 0)
        hour = try reader.read()
        guard 0...(Limits.day.upperBound * 24 + 23) ~= hour else {
            throw MalformedBytes(offset: reader.offset - 4, reason: "an hour outside its range")
        }
        hourCount = try reader.read()
        previousHourCount = try reader.read()
        days = try MerchantDays(from: &reader)
        let labels = try reader.read(UInt8.self)
        guard labels & ~Self.hasAdditions <= MerchantProfile.maximumLabelled else {
            throw MalformedBytes(offset: reader.offset - 1, reason: "too many labelled payments")
        }
        for _ in 0..<labels & ~Self.hasAdditions {
            let payment = MerchantLabel(rawValue: try reader.read())
            guard PaymentEvent.occurredAtRange ~= payment.at, payment.rawValue >= labelled.last?.rawValue ?? 0 else {
                throw MalformedBytes(offset: reader.offset - 8, reason: "a labelled payment out of range or order")
            }
            labelled.appendDroppingFirst(payment)
        }
        guard labels & Self.hasAdditions != 0 else { return }
        additions = try Additions(attempts: reader.readPayments(), allLabelsThrough: reader.readTime())
        for slot in 0..<Int(MerchantDays.length) {
            days.declined[slot] = try reader.read()
            days.stopped[slot] = try reader.read()
        }
    }
}

extension MerchantDays {
    /// The latest day takes 4 bytes, and each day's count, high payments and frauds take 8.
    static let byteCount = 4 + Int(length) * 8

    func encode(into writer: inout ProfileWriter) {
        writer.write(latest)
        for slot in 0..<Int(Self.length) {
            writer.write(counts[slot])
            writer.write(highs[slot])
            writer.write(frauds[slot])
        }
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init()
        latest = try reader.readDay()
        for slot in 0..<Int(Self.length) {
            counts[slot] = try reader.read()
            highs[slot] = try reader.read()
            frauds[slot] = try reader.read()
        }
    }
}
