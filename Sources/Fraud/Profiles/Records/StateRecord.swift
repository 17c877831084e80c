import Basics
import Events
import RecordStore

/// All that the state knows of one key: its profile, and its cells in every counter. So a payment costs one read and
/// one write for each of its keys, however many counters there are. An empty record is the same as none.
///
/// The parts are in an `Arena`, so a record must not leave the closure to which `Records` passes it.
struct StateRecord: BitwiseCopyable, Sendable {
    /// A payment adds a few cells to most records that it changes.
    private static let spareCells = 6
    /// A prefetch fetches at most this many cells and bytes, so that a long record does not fill the processor's cache.
    private static let prefetchedCells = 48
    private static let prefetchedBytes = 64
    /// The capacity that is reserved to encode an account.
    private static let usualAccountBytes = 256

    var user: Arena.Box<UserState>?
    var merchant: Arena.Box<MerchantState>?
    var origin: Arena.Box<OriginProfile>?
    /// The cells are sorted by counter, group and slot.
    var cells = Arena.List<StoredCell>()
    /// The content of a record whose kind has a format of its own.
    var bytes = Arena.List<UInt8>()
    /// An account has lists of any length, and few businesses send any. So it stays encoded.
    private var accountBytes = Arena.List<UInt8>()

    init() {}

    /// A record that shares nothing with the other.
    init(copying other: StateRecord, in arena: inout Arena) {
        if let own = other.user { user = Arena.Box(copying: own, in: &arena) }
        if let own = other.merchant { merchant = Arena.Box(copying: own, in: &arena) }
        if let own = other.origin { origin = Arena.Box(copying: own, in: &arena) }
        if !other.cells.isEmpty { cells = Arena.List(copying: other.cells, spare: Self.spareCells, in: &arena) }
        bytes = Arena.List(copying: other.bytes, in: &arena)
        accountBytes = Arena.List(copying: other.accountBytes, in: &arena)
    }

    var hasAccount: Bool { !accountBytes.isEmpty }

    var account: AccountProfile? {
        guard hasAccount else { return nil }
        return accountBytes.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            guard let account = try? AccountProfile(from: &reader) else { preconditionFailure("it was read before") }
            return account
        }
    }

    mutating func setAccount(_ account: AccountProfile, in arena: inout Arena) {
        var writer = ByteWriter(reservingCapacity: Self.usualAccountBytes)
        account.encode(into: &writer)
        writer.bytes.withUnsafeBytes { accountBytes.replace(by: $0, in: &arena) }
    }

    /// Prefetches the record's parts into the processor's cache.
    @inline(__always)
    func prefetch() {
        user?.prefetch()
        merchant?.prefetch()
        origin?.prefetch()
        cells.prefetch(0..<min(cells.count, Self.prefetchedCells))
        bytes.prefetch(0..<min(bytes.count, Self.prefetchedBytes))
    }
}

extension Arena.List<UInt8> {
    mutating func replace(by bytes: UnsafeRawBufferPointer, in arena: inout Arena) {
        guard bytes.count == count else {
            self = Self(copying: bytes.assumingMemoryBound(to: UInt8.self), in: &arena)
            return
        }
        for index in indices { self[index] = bytes[index] }
    }
}

/// A record is encoded as a byte that says which parts follow, and then those parts. An empty record has no bytes at
/// all.
extension StateRecord {
    private struct Parts: OptionSet {
        let rawValue: UInt8

        static let user = Parts(rawValue: 1)
        static let merchant = Parts(rawValue: 2)
        static let origin = Parts(rawValue: 4)
        static let cells = Parts(rawValue: 8)
        static let bytes = Parts(rawValue: 16)
        static let account = Parts(rawValue: 32)
    }

    /// This many bytes suffice for an origin's profile and for the counts and flags of all parts.
    private static let maximumFixedBytes = 384

    /// No profile is larger encoded than in memory, but for a few counts and flags.
    var maximumByteCount: Int {
        var count =
            Self.maximumFixedBytes + StoredCell.maximumByteCount * cells.count + bytes.count + accountBytes.count
        if user != nil { count += MemoryLayout<UserState>.size }
        if merchant != nil { count += MemoryLayout<MerchantState>.size }
        return count
    }

    func encode(into writer: inout ProfileWriter) {
        var parts: Parts = []
        if user != nil { parts.insert(.user) }
        if merchant != nil { parts.insert(.merchant) }
        if origin != nil { parts.insert(.origin) }
        if hasAccount { parts.insert(.account) }
        if !cells.isEmpty { parts.insert(.cells) }
        if !bytes.isEmpty { parts.insert(.bytes) }
        guard !parts.isEmpty else { return }

        writer.write(parts.rawValue)
        user?.value.encode(into: &writer)
        merchant?.value.encode(into: &writer)
        origin?.value.encode(into: &writer)
        accountBytes.withUnsafeBytes { writer.append($0) }
        if !cells.isEmpty { StoredCell.encode(cells, into: &writer) }
        bytes.withUnsafeBytes { writer.append($0) }
    }

    var encoded: [UInt8] {
        var writer = ByteWriter()
        ProfileWriter.append(to: &writer, atMost: maximumByteCount) { encode(into: &$0) }
        return writer.bytes
    }

    init(decoding encoded: UnsafeRawBufferPointer, in arena: inout Arena) throws(MalformedBytes) {
        guard !encoded.isEmpty else { return }
        var reader = ByteReader(encoded)
        let parts = Parts(rawValue: try reader.read())
        if parts.contains(.user) { user = Arena.Box(try UserState(from: &reader), in: &arena) }
        if parts.contains(.merchant) { merchant = Arena.Box(try MerchantState(from: &reader), in: &arena) }
        if parts.contains(.origin) { origin = Arena.Box(try OriginProfile(from: &reader), in: &arena) }
        if parts.contains(.account) { setAccount(try AccountProfile(from: &reader), in: &arena) }
        if parts.contains(.cells) { cells = try StoredCell.decode(from: &reader, spare: Self.spareCells, in: &arena) }
        if parts.contains(.bytes) { bytes.replace(by: try reader.take(reader.remaining), in: &arena) }
        try reader.expectEnd()
    }

    /// Decodes a record that is in no `Records`, and passes it to `body`.
    static func read<Result>(_ encoded: UnsafeRawBufferPointer, _ body: (StateRecord) -> Result) throws(MalformedBytes)
        -> Result
    {
        var arena = Arena()
        defer { withExtendedLifetime(arena) {} }
        return body(try StateRecord(decoding: encoded, in: &arena))
    }
}
