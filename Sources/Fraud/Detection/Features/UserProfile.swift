public import Basics

/// Statistics of a user's payments, folded in log order.
///
/// Equal events in equal order give identical profiles on every node, because the code uses only additions,
/// multiplications and divisions of IEEE 754 numbers in a fixed order. Payments may arrive out of order.
///
/// A profile always takes `byteCount` bytes (1.9 KB). It holds the last 32 payments by their own time, 32 days of
/// counts and sums, 32 merchants, 8 devices, 6 countries, 4 currencies, 8 times of known frauds and the last 32 tokens.
/// `HourOverflow` has what the last 32 leave out of an hour. Longer windows use the daily counts.
public struct UserProfile: Sendable {
    public static let maximumRecent = 32
    public static let maximumMerchants = 32
    public static let maximumCurrencies = 4

    /// A payment of at least this many times the robust mean is high, from `highMinimumHistory` earlier payments on.
    public static let highRatio = 2.5
    static let highMinimumHistory: Int64 = 3
    /// A payment of at most this share of the robust mean is small, as tests of stolen cards often are.
    static let smallRatio: Float = 0.1
    /// A fraud of at least this many times the robust mean is explained by the user's own behaviour.
    static let explainingRatio = 2.2

    /// Bytes of one profile in memory, without its header (16 bytes) and the map's entry.
    public static var byteCount: Int { MemoryLayout<UserState>.stride }

    private var box = Box(UserState())

    public init() {}

    init(_ state: UserState) { box = Box(state) }

    @inline(__always)
    var state: UserState {
        _read { yield box.value }
        _modify { yield &box.value }
    }

    /// Payments so far, also those that did not go through.
    public var count: Int64 { state.sequence.count }
    /// The earliest and the latest time of a payment; 0 without payments.
    public var firstOccurredAtMicroseconds: Int64 { state.firstAt }
    public var lastOccurredAtMicroseconds: Int64 { state.lastAt }
    /// The robust mean of the amounts, in approximate euros (`CurrencyScale`).
    public var meanEuros: Double { state.meanEuros }
    /// Robust mean and mean absolute deviation of log2(amount in euros).
    public var logarithmMean: Double { state.meanLog }
    public var logarithmDeviation: Double { state.deviationLog }
    public var largestEuros: Double { state.largestEuros }
    /// The last tokens, in order of arrival.
    public var sequence: TokenSequence { state.sequence }
    /// The last used country is the last element; likewise below.
    public var countries: [CountryTag] {
        (0..<state.countries.count).map { CountryTag(rawValue: state.countries[$0].tag) }
    }
    public var currencies: [CurrencyTag] {
        (0..<state.currencies.count).map { CurrencyTag(rawValue: state.currencies[$0].tag) }
    }
    /// Remembered merchants and devices.
    public var merchantCount: Int { state.merchants.count }
    public var deviceCount: Int { state.devices.count }
    /// Remembered payments known to be fraud.
    public var knownFrauds: Int { state.frauds.count }

    public func hasPaid(merchant: UInt64) -> Bool { state.hasPaid(UserState.merchantMark(merchant)) }
}

extension UserProfile: Equatable {
    /// Compares the encoded bytes.
    public static func == (one: Self, other: Self) -> Bool { one.encoded == other.encoded }
}

extension UserProfile: ByteCodable {
    /// Fixed numbers first, then the lists with their counts. Equal profiles give equal bytes.
    public func encode(into writer: inout ByteWriter) {
        ProfileWriter.append(to: &writer, atMost: Self.byteCount) { state.encode(into: &$0) }
        state.sequence.encode(into: &writer)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) { self.init(try UserState(from: &reader)) }

    /// Bytes of an empty profile.
    public static let minimumByteCount = 93 + UserDays.byteCount + TokenSequence.minimumByteCount

    var encoded: [UInt8] {
        var writer = ByteWriter(reservingCapacity: 2048)
        encode(into: &writer)
        return writer.bytes
    }
}

extension UserState {
    func encode(into writer: inout ProfileWriter) {
        writer.write(count)
        writer.write(firstAt)
        writer.write(lastAt)
        writer.write(meanEuros)
        writer.write(meanLog)
        writer.write(deviationLog)
        writer.write(largestEuros)
        writer.write(meanGapLog)
        writer.write(UInt8(gapCount))
        writer.write(channels)
        for slot in 0..<8 { writer.write(hours[slot]) }
        encodeLists(into: &writer)
        days.encode(into: &writer)
    }

    private func encodeLists(into writer: inout ProfileWriter) {
        writer.write(UInt8(recent.count))
        recent.withElements { payments in
            for payment in payments {
                writer.write(payment.at)
                writer.write(payment.euros)
                writer.write(payment.merchantAndFlags)
            }
        }
        writer.write(UInt8(merchants.count))
        for position in 0..<merchants.count { writer.write(merchants[position]) }
        writer.write(UInt8(countries.count))
        for position in 0..<countries.count {
            writer.write(countries[position].tag)
            writer.write(countries[position].at)
        }
        writer.write(UInt8(devices.count))
        for position in 0..<devices.count {
            writer.write(devices[position].key)
            writer.write(devices[position].firstAt)
        }
        writer.write(UInt8(currencies.count))
        for position in 0..<currencies.count {
            writer.write(currencies[position].tag)
            writer.write(currencies[position].exponent)
        }
        writer.write(UInt8(frauds.count))
        for position in 0..<frauds.count { writer.write(frauds[position]) }
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        count = try reader.readPayments()
        firstAt = try reader.readTime()
        lastAt = try reader.readTime()
        meanEuros = try reader.readNumber(notBelow: 0)
        meanLog = try reader.readNumber()
        deviationLog = try reader.readNumber(notBelow: 0)
        largestEuros = try reader.readNumber(notBelow: 0)
        meanGapLog = try reader.readNumber(notBelow: 0)
        gapCount = Int64(try reader.read(UInt8.self))
        channels = try reader.read()
        for slot in 0..<8 {
            hours[slot] = try reader.read()
            guard hours[slot] < 256 else {
                throw MalformedBytes(offset: reader.offset - 2, reason: "an hour's count is out of range")
            }
        }
        try readLists(from: &reader)
        days = try UserDays(from: &reader)
        sequence = try TokenSequence(from: &reader)
    }

    private mutating func readLists(from reader: inout ByteReader) throws(MalformedBytes) {
        for _ in 0..<(try reader.readCount(atMost: UserProfile.maximumRecent)) {
            let at = try reader.readTime()
            guard at >= recent.last?.at ?? 0 else {
                throw MalformedBytes(offset: reader.offset - 8, reason: "payments out of order")
            }
            let euros = try reader.readAmount()
            recent.appendDroppingFirst(Recent(at: at, euros: euros, merchantAndFlags: try reader.read()))
        }
        for _ in 0..<(try reader.readCount(atMost: UserProfile.maximumMerchants)) {
            merchants.appendDroppingFirst(try reader.read())
        }
        for _ in 0..<(try reader.readCount(atMost: 6)) {
            let tag = try reader.read(UInt16.self)
            countries.appendDroppingFirst(Country(tag: tag, at: try reader.readTime()))
        }
        for _ in 0..<(try reader.readCount(atMost: 8)) {
            let key = try reader.read(UInt64.self)
            devices.appendDroppingFirst(Device(key: key, firstAt: try reader.readTime()))
        }
        for _ in 0..<(try reader.readCount(atMost: UserProfile.maximumCurrencies)) {
            let tag = try reader.read(UInt32.self)
            currencies.appendDroppingFirst(Currency(tag: tag, exponent: min(try reader.read(UInt8.self), 4)))
        }
        for _ in 0..<(try reader.readCount(atMost: 8)) { frauds.appendDroppingFirst(try reader.readTime()) }
    }
}

extension UserDays {
    static let byteCount = 4 + 32 * 7

    func encode(into writer: inout ProfileWriter) {
        writer.write(latest)
        for slot in 0..<32 {
            writer.write(counts[slot])
            writer.write(highs[slot])
            writer.write(sums[slot])
        }
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init()
        latest = try reader.readDay()
        for slot in 0..<32 {
            counts[slot] = try reader.read()
            highs[slot] = try reader.read()
            sums[slot] = try reader.readAmount()
        }
    }
}
