public import Basics

/// The transformer's input for one payment: 16 signed bytes, -127...127, one per `TokenField`.
///
/// It is created when the payment is observed and never changes later, even if the merchant gets new labels.
public typealias Token = SIMD16<Int8>

/// The bytes of a `Token`. Categories count from 0. Numbers are quantised.
public enum TokenField: Int, CaseIterable, Sendable {
    /// 16 · log2(amount / the user's robust mean); 0 without earlier payments. ±127 is a factor of 245.
    case amountRatio = 0
    /// 9 · log2(1 + amount in euros): 127 is 17,700 euros and more.
    case amount = 1
    /// 4 · log2(1 + seconds since the user's latest earlier payment); -1 if there is none.
    case gap = 2
    /// 0...23, UTC.
    case hour = 3
    /// 0...6, Monday to Sunday.
    case weekday = 4
    /// 0 unknown, 1 same as the last known, 2 seen before, 3 new.
    case country = 5
    /// 0 no earlier payments, 1 same as the last, 2 seen before, 3 new.
    case currency = 6
    /// 0 unknown, else as in `PaymentEvent.channel`; 7 for all above 6.
    case channel = 7
    /// 0 unknown, 1 same as the last, 2 seen before, 3 new.
    case device = 8
    /// 0 no earlier payments, 1 same as the last, 2 seen before, 3 new.
    case merchant = 9
    /// 6 · log2(1 + minutes since the latest payment in another country); -1 if none is remembered.
    case otherCountry = 10
    /// 16 · the amount's distance from the merchant's usual in deviations of log2(amount).
    case merchantAmount = 11
    /// 100 · known fraud share of the merchant's latest 7 labelled days; -1 unknown.
    case merchantFraudShare = 12
    /// 8 · unexplained frauds of the merchant's current run.
    case merchantRun = 13
    /// Days since the merchant's latest known genuine payment, 4 a day; -1 unknown.
    case merchantGenuineAge = 14
    /// Days since the merchant's current run began, 4 a day; -1 if there is none.
    case merchantRunAge = 15

    /// Fields from merchants' labels. They are 0 for a transformer that must not use labels.
    public static let merchantLabelFields: Range<Int> = 12..<16

    /// The number of categories; nil if the field is a number.
    public var categories: Int? {
        switch self {
        case .hour: 24
        case .weekday: 7
        case .country, .currency, .device, .merchant: 4
        case .channel: 8
        default: nil
        }
    }

    /// Rounded to the nearest and clamped to -127...127.
    @inlinable @inline(__always)
    package static func quantised(_ value: Float) -> Int8 {
        // Features are finite, so there is no NaN.
        Int8(min(max(value, -127), 127).rounded())
    }
}

extension Token {
    @inlinable
    package subscript(field: TokenField) -> Int8 { self[field.rawValue] }

    /// Whether the amount was about this many times the customer's usual one, or more.
    package func isAtLeast(_ ratio: Double) -> Bool { Double(self[.amountRatio]) >= 16 * Mathematics.log2(ratio) }
}

/// The user's last tokens in log order: 544 bytes without heap memory.
public struct TokenSequence: BitwiseCopyable, Sendable, Equatable {
    public static let maximumLength = 32

    /// Tokens appended so far.
    public private(set) var count: Int64 = 0
    /// A hash of all tokens ever appended. Equal digests mean equal histories, except for about one pair in 2^64.
    public private(set) var digest: UInt64 = 0
    /// Token number n is at n % maximumLength.
    private var ring: InlineArray<32, Token>

    public init() { ring = InlineArray(repeating: .zero) }

    /// Stored tokens: min(count, maximumLength).
    @inline(__always)
    public var length: Int { count < 32 ? Int(count) : 32 }

    /// The token at `position` in 0 ..< `length`, oldest first.
    @inline(__always)
    public subscript(position: Int) -> Token {
        precondition(position >= 0 && position < length, "no such token")
        return ring[(Int(truncatingIfNeeded: count) - length + position) & 31]
    }

    /// The digest after appending the token.
    public static func digest(_ digest: UInt64, appending token: Token) -> UInt64 {
        let words = unsafeBitCast(token, to: SIMD2<UInt64>.self)
        return Mathematics.mixed(Mathematics.mixed(digest ^ words[0].littleEndian) ^ words[1].littleEndian)
    }

    public mutating func append(_ token: Token) {
        ring[Int(truncatingIfNeeded: count) & 31] = token
        count += 1
        digest = Self.digest(digest, appending: token)
    }

    public static func == (one: Self, other: Self) -> Bool {
        guard one.count == other.count, one.digest == other.digest else { return false }
        return (0..<one.length).allSatisfy { one[$0] == other[$0] }
    }

    /// 16 bytes, and 16 for each stored token.
    public func encode(into writer: inout ByteWriter) {
        writer.write(count)
        writer.write(digest)
        withStoredTokens { writer.append($0) }
    }

    /// Shows their bytes in two parts, oldest first.
    package func withStoredTokens(_ body: (UnsafeRawBufferPointer) -> Void) {
        let size = MemoryLayout<Token>.stride
        let next = Int(truncatingIfNeeded: count) & 31
        withUnsafeBytes(of: ring) { bytes in
            if count >= 32 { body(UnsafeRawBufferPointer(rebasing: bytes[(next * size)...])) }
            body(UnsafeRawBufferPointer(rebasing: bytes[..<(next * size)]))
        }
    }

    package static let minimumByteCount = 16

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init()
        let start = reader.offset
        let count = try reader.read(Int64.self)
        let digest = try reader.read(UInt64.self)
        guard Limits.count ~= count else {
            throw MalformedBytes(offset: start, reason: "\(count) tokens")
        }
        self.count = count
        for position in 0..<length {
            let token = try reader.take(16).loadUnaligned(as: Token.self)
            ring[(Int(truncatingIfNeeded: count) - length + position) & 31] = token
        }
        self.digest = digest
    }
}
