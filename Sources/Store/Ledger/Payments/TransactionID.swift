public import Basics
import Glibc
import Synchronization

/// A transaction's name for ever: a ULID, written `txn_` and 26 letters and digits of Crockford's base 32.
///
/// The upper 48 bits are milliseconds since 1970, the lower 80 are random; so ids sort by time.
/// Source: the ULID specification, github.com/ulid/spec.
public struct TransactionID: Hashable, Comparable, Sendable, CustomStringConvertible {
    // Two words, because Swift 6.3 loses the stack pointer when an async function gets a 128-bit integer on the stack, as
    // it does in unoptimised builds for x86-64.
    @usableFromInline let low: UInt64
    @usableFromInline let high: UInt64

    @inlinable public var rawValue: UInt128 { UInt128(high) << 64 | UInt128(low) }

    @inlinable
    public init(rawValue: UInt128) {
        low = UInt64(truncatingIfNeeded: rawValue)
        high = UInt64(truncatingIfNeeded: rawValue >> 64)
    }

    public static let prefix = "txn_"
    /// Length of the written form.
    public static let textByteCount = 30

    /// Nil unless `text` is the written form; small letters are accepted.
    public init?(_ text: some StringProtocol) {
        var copy = String(text)
        guard let id = copy.withUTF8({ Self(utf8: UnsafeRawBufferPointer($0)) }) else { return nil }
        self = id
    }

    /// As `init(_:)`, from bytes.
    public init?(utf8 text: UnsafeRawBufferPointer) {
        guard text.count == Self.textByteCount, text.prefix(4).elementsEqual(Self.prefix.utf8) else { return nil }
        var value: UInt128 = 0
        for position in 4..<Self.textByteCount {
            let digit = Self.digits[Int(text[position])]
            // 26 digits hold 130 bits: the first may not exceed 7.
            guard digit < 32, position > 4 || digit < 8 else { return nil }
            value = value << 5 | UInt128(digit)
        }
        self.init(rawValue: value)
    }

    /// Milliseconds since 1970 UTC, by the clock of the node that gave the id.
    public var milliseconds: Int64 { Int64(rawValue >> 80) }

    /// The id `count` places further on.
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
            for position in 4..<Self.textByteCount {
                let shift = UInt128(5 * (Self.textByteCount - 1 - position))
                buffer[position] = Self.alphabet[Int(truncatingIfNeeded: rawValue >> shift & 31)]
            }
            return Self.textByteCount
        }
    }

    private static let alphabet = Array("0123456789ABCDEFGHJKMNPQRSTVWXYZ".utf8)

    /// Value of each byte as a digit; 255 where it is none.
    private static let digits: [UInt8] = {
        var table = [UInt8](repeating: 255, count: 256)
        for (value, letter) in alphabet.enumerated() {
            table[Int(letter)] = UInt8(value)
            if letter >= UInt8(ascii: "A") { table[Int(letter | 0x20)] = UInt8(value) }
        }
        return table
    }()
}

extension TransactionID: ByteCodable {
    public static var minimumByteCount: Int { 16 }
    public func encode(into writer: inout ByteWriter) { writer.write(rawValue) }
    public init(from reader: inout ByteReader) throws(MalformedBytes) { self.init(rawValue: try reader.read()) }
}

/// Gives out ids that rise for as long as the generator lives, whatever the clock does. Safe from any thread.
public final class TransactionIDGenerator: Sendable {
    private struct State {
        var last: UInt128
        var random: Randomness
    }

    private let clock: @Sendable () -> Int64
    private let state: Mutex<State>

    public convenience init() { self.init(ClusterClock()) }

    /// Takes the system's randomness once.
    package convenience init(_ clock: ClusterClock) {
        var system = SystemRandomNumberGenerator()
        self.init(seed: (0..<4).map { _ in system.next() }, clock: { clock.now / 1_000 })
    }

    /// `clock` gives milliseconds since 1970. `seed` has four words, not all zero.
    package init(seed: [UInt64], clock: @escaping @Sendable () -> Int64) {
        self.clock = clock
        state = Mutex(State(last: 0, random: Randomness(seed: seed)))
    }

    public func next() -> TransactionID { next(count: 1) }

    /// The first of `count` consecutive ids, all of which belong to the caller; `count` is at least 1.
    ///
    /// In a new millisecond it starts at a random place, else right after the ids given last. Two generators collide
    /// only if both start within `count` of each other among 2^79 places in the same millisecond.
    public func next(count: Int) -> TransactionID {
        precondition(count >= 1, "no ids asked for")
        let now = UInt128(UInt64(max(0, clock()))) & 0xFFFF_FFFF_FFFF
        return state.withLock { state in
            // The upper half of a millisecond's places stays free for what follows.
            let fresh = now << 80 | state.random.next79()
            let first = now > state.last >> 80 ? fresh : state.last + 1
            state.last = first + UInt128(count - 1)
            return TransactionID(rawValue: first)
        }
    }
}

/// xoshiro256**: ids must differ, not be secret. Source: Blackman and Vigna, "Scrambled linear pseudorandom number
/// generators", 2021.
private struct Randomness {
    private var state: (UInt64, UInt64, UInt64, UInt64)

    init(seed: [UInt64]) {
        precondition(seed.count == 4 && seed.contains { $0 != 0 }, "a seed of four words, not all zero")
        state = (seed[0], seed[1], seed[2], seed[3])
    }

    mutating func next79() -> UInt128 { UInt128(next() >> 49) << 64 | UInt128(next()) }

    private mutating func next() -> UInt64 {
        let product = state.1 &* 5
        let result = (product << 7 | product >> 57) &* 9
        let shifted = state.1 << 17
        state.2 ^= state.0
        state.3 ^= state.1
        state.1 ^= state.2
        state.0 ^= state.3
        state.2 ^= shifted
        state.3 = state.3 << 45 | state.3 >> 19
        return result
    }
}
