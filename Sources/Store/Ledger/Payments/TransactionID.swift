public import Basics
import Glibc
import Synchronization

/// A transaction's permanent id: a ULID, written `txn_` and 26 letters and digits of Crockford's base 32.
///
/// The upper 48 bits are milliseconds since 1970, the lower 80 are random; so ids sort by time.
/// Source: the ULID specification, github.com/ulid/spec.
public struct TransactionID: Hashable, Comparable, Sendable, CustomStringConvertible {
    // Two words, because Swift 6.3 loses the stack pointer when an async function gets a 128-bit integer on the stack,
    // as it does in unoptimised builds for x86-64.
    @usableFromInline let low: UInt64
    @usableFromInline let high: UInt64

    @inlinable public var rawValue: UInt128 { UInt128(high) << 64 | UInt128(low) }

    @inlinable
    public init(rawValue: UInt128) {
        low = UInt64(truncatingIfNeeded: rawValue)
        high = UInt64(truncatingIfNeeded: rawValue >> 64)
    }

    public static let prefix = "txn_"
    /// The length of the written form.
    public static let textByteCount = 30
    private static let prefixByteCount = 4
    /// The lower bits of an id, which are random.
    fileprivate static let randomBits = 80
    private static let bitsPerDigit = 5
    private static let radix: UInt8 = 32
    /// The 26 digits hold 130 bits, of which an id has 128. So the first digit has only three.
    private static let maximumFirstDigit: UInt8 = 7

    /// Nil unless `text` is the written form; small letters are accepted.
    public init?(_ text: some StringProtocol) {
        var copy = String(text)
        guard let id = copy.withUTF8({ Self(utf8: UnsafeRawBufferPointer($0)) }) else { return nil }
        self = id
    }

    /// As `init(_:)`, from bytes.
    public init?(utf8 text: UnsafeRawBufferPointer) {
        guard text.count == Self.textByteCount, text.prefix(Self.prefixByteCount).elementsEqual(Self.prefix.utf8) else {
            return nil
        }
        var value: UInt128 = 0
        for position in Self.prefixByteCount..<Self.textByteCount {
            let digit = Self.digits[Int(text[position])]
            guard digit < Self.radix, position > Self.prefixByteCount || digit <= Self.maximumFirstDigit else {
                return nil
            }
            value = value << Self.bitsPerDigit | UInt128(digit)
        }
        self.init(rawValue: value)
    }

    /// Milliseconds since 1970 UTC, by the clock of the node that gave the id.
    public var milliseconds: Int64 { Int64(rawValue >> Self.randomBits) }

    /// Returns the id that is greater by `count`.
    public func advanced(by count: Int) -> TransactionID { TransactionID(rawValue: rawValue + UInt128(count)) }

    /// Calls `body` with the 16 big-endian bytes: the id as a `uuid`, and the associated data of a sealed body.
    @inlinable
    public func withBigEndianBytes<Result, Failure: Error>(
        _ body: (UnsafeRawBufferPointer) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        var big = rawValue.bigEndian
        return try withUnsafeBytes(of: &big, body)
    }

    @inlinable
    public static func < (left: TransactionID, right: TransactionID) -> Bool { left.rawValue < right.rawValue }

    public var description: String {
        String(unsafeUninitializedCapacity: Self.textByteCount) { buffer in
            _ = buffer.initialize(fromContentsOf: Self.prefix.utf8)
            for position in Self.prefixByteCount..<Self.textByteCount {
                let shift = UInt128(Self.bitsPerDigit * (Self.textByteCount - 1 - position))
                let digit = rawValue >> shift & UInt128(Self.radix - 1)
                buffer[position] = Self.alphabet[Int(truncatingIfNeeded: digit)]
            }
            return Self.textByteCount
        }
    }

    private static let alphabet = Array("0123456789ABCDEFGHJKMNPQRSTVWXYZ".utf8)

    /// The value of each byte as a digit, or `UInt8.max` if it is no digit.
    private static let digits: [UInt8] = {
        var table = [UInt8](repeating: .max, count: Int(UInt8.max) + 1)
        for (value, letter) in alphabet.enumerated() {
            table[Int(letter)] = UInt8(value)
            if letter >= UInt8(ascii: "A") { table[Int(letter | ASCIIByte.lowercaseBit)] = UInt8(value) }
        }
        return table
    }()
}

extension TransactionID: ByteCodable {
    public static var minimumByteCount: Int { 16 }
    public func encode(into writer: inout ByteWriter) { writer.write(rawValue) }
    public init(from reader: inout ByteReader) throws(MalformedBytes) { self.init(rawValue: try reader.read()) }
}

/// Gives out ids that rise for as long as the generator lives, whatever the clock does. Any thread may call it.
public final class TransactionIDGenerator: Sendable {
    /// An id has 48 bits for its milliseconds.
    private static let millisecondsMask: UInt64 = 0xFFFF_FFFF_FFFF
    private static let microsecondsPerMillisecond: Int64 = 1_000

    private struct State {
        var last: UInt128
        var random: Randomness
    }

    private let clock: @Sendable () -> Int64
    private let state: Mutex<State>

    public convenience init() { self.init(ClusterClock()) }

    /// Seeds the generator from the system's randomness.
    package convenience init(_ clock: ClusterClock) {
        var system = SystemRandomNumberGenerator()
        self.init(
            seed: (0..<Randomness.seedWords).map { _ in system.next() },
            clock: { clock.now / TransactionIDGenerator.microsecondsPerMillisecond })
    }

    /// `clock` gives milliseconds since 1970. `seed` has four words, not all zero.
    package init(seed: [UInt64], clock: @escaping @Sendable () -> Int64) {
        self.clock = clock
        state = Mutex(State(last: 0, random: Randomness(seed: seed)))
    }

    public func next() -> TransactionID { next(count: 1) }

    /// Returns the first of `count` consecutive ids, all of which belong to the caller. `count` is at least 1.
    ///
    /// In a new millisecond the ids start at a random value, and otherwise right after those given last. Two generators
    /// collide only if both start within `count` of each other among 2^79 values in the same millisecond.
    public func next(count: Int) -> TransactionID {
        precondition(count >= 1, "no ids asked for")
        let now = UInt128(UInt64(max(0, clock())) & Self.millisecondsMask)
        return state.withLock { state in
            // The upper half of a millisecond's values stays free for the ids that follow.
            let fresh = now << TransactionID.randomBits | state.random.next79()
            let first = now > state.last >> TransactionID.randomBits ? fresh : state.last + 1
            state.last = first + UInt128(count - 1)
            return TransactionID(rawValue: first)
        }
    }
}

/// The generator xoshiro256**, which is enough because ids must differ but need not be secret. The names of the words
/// and the constants in `next` are those of its source: Blackman and Vigna, "Scrambled linear pseudorandom number
/// generators", 2021.
private struct Randomness {
    static let seedWords = 4
    /// `next79` needs 15 bits beyond one word, and drops the other 49 of a second word.
    private static let droppedBits: UInt64 = 49

    private var s0: UInt64
    private var s1: UInt64
    private var s2: UInt64
    private var s3: UInt64

    init(seed: [UInt64]) {
        precondition(seed.count == Self.seedWords && seed.contains { $0 != 0 }, "a seed of four words, not all zero")
        s0 = seed[0]
        s1 = seed[1]
        s2 = seed[2]
        s3 = seed[3]
    }

    /// Returns 79 random bits.
    mutating func next79() -> UInt128 { UInt128(next() >> Self.droppedBits) << 64 | UInt128(next()) }

    private mutating func next() -> UInt64 {
        let product = s1 &* 5
        let result = (product << 7 | product >> 57) &* 9
        let shifted = s1 << 17
        s2 ^= s0
        s3 ^= s1
        s1 ^= s2
        s0 ^= s3
        s2 ^= shifted
        s3 = s3 << 45 | s3 >> 19
        return result
    }
}
