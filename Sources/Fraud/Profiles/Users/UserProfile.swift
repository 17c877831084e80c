public import Basics
public import Events
import RecordStore

/// Statistics of a user's payments, applied in log order.
///
/// Equal events in equal order give identical profiles on every node, because the code uses only additions,
/// multiplications and divisions of IEEE 754 numbers in a fixed order. Payments may arrive out of order.
///
/// A profile takes `byteCount` bytes (2.9 KB). It holds the last 32 payments by their own time, 32 days of counts and
/// sums, 32 merchants, 8 devices, 6 countries, 4 currencies, 8 times of known frauds and the last 32 tokens.
/// `HourOverflow` has what the last 32 leave out of an hour. Longer windows use the daily counts.
public struct UserProfile: Sendable {
    public static let maximumRecent = 32
    public static let maximumMerchants = 32
    public static let maximumCurrencies = 4
    static let maximumCountries = 6
    static let maximumDevices = 8
    static let maximumFrauds = 8
    static let maximumCards = 8

    /// A payment of at least this many times the robust mean is high, from `highMinimumHistory` earlier payments on.
    public static let highRatio = Limits.highRatio
    static let highMinimumHistory: Int64 = 3
    /// A payment of at most this share of the robust mean is small, as tests of stolen cards often are.
    static let smallRatio: Float = 0.1
    /// A fraud of at least this many times the robust mean is explained by the user's own behaviour.
    static let explainingRatio = 2.2

    /// Bytes of one profile in memory, without its record's entry.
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
    public var meanEuros: Double { state.habits.meanEuros }
    /// Robust mean and mean absolute deviation of log2(amount in euros).
    public var logarithmMean: Double { state.habits.meanLog }
    public var logarithmDeviation: Double { state.habits.deviationLog }
    public var largestEuros: Double { state.habits.largestEuros }
    /// The last tokens, in order of arrival.
    public var sequence: TokenSequence { state.sequence }
    /// In this list and the next, the most recently used element is the last.
    public var countries: [CountryTag] {
        (0..<state.habits.countries.count).map { CountryTag(rawValue: state.habits.countries[$0].tag) }
    }
    public var currencies: [CurrencyTag] {
        (0..<state.habits.currencies.count).map { CurrencyTag(rawValue: state.habits.currencies[$0].tag) }
    }
    /// Remembered merchants and devices.
    public var merchantCount: Int { state.habits.merchants.count }
    public var deviceCount: Int { state.habits.devices.count }
    /// Remembered payments known to be fraud.
    public var knownFrauds: Int { state.frauds.count }

    public func hasPaid(merchant: UInt64) -> Bool { state.habits.hasPaid(UserState.merchantMark(merchant)) }
}

extension UserProfile: Equatable {
    /// Compares the encoded bytes.
    public static func == (one: Self, other: Self) -> Bool { one.encoded == other.encoded }
}

extension UserProfile: ByteCodable {
    /// Writes the fixed numbers first, then the lists with their counts. Equal profiles give equal bytes.
    public func encode(into writer: inout ByteWriter) {
        ProfileWriter.append(to: &writer, atMost: Self.byteCount) { state.encode(into: &$0) }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) { self.init(try UserState(from: &reader)) }

    /// An empty profile has this many bytes beside its days and tokens.
    private static let fixedByteCount = 93
    /// The capacity that is reserved to encode a profile.
    private static let usualByteCount = 2048
    /// The bytes of an empty profile.
    public static let minimumByteCount = fixedByteCount + UserDays.byteCount + TokenSequence.minimumByteCount

    var encoded: [UInt8] {
        var writer = ByteWriter(reservingCapacity: Self.usualByteCount)
        encode(into: &writer)
        return writer.bytes
    }
}
