import Basics
import Events
import RecordStore

/// All that the state knows of one key: its profile, and its cells in every counter. So a payment costs one read and
/// one write for each of its keys, however many counters there are. An empty record is the same as none.
struct StateRecord: Sendable {
    var user: UserProfile?
    var merchant: MerchantProfile?
    var origin: Box<OriginProfile>?
    /// Sorted by counter, group and slot.
    var cells: [StoredCell] = []
    /// For the kinds that have a format of their own.
    var bytes: [UInt8] = []
    var account: Box<AccountProfile>?

    /// About what it takes in a cache, with the table's spare room and the allocator's rounding.
    @inline(__always)
    var memoryBytes: Int {
        var total = 160 + 64 * cells.count + 2 * bytes.count
        if case .some = user { total += UserProfile.byteCount + Profiles.overheadBytes }
        if case .some = merchant { total += MerchantProfile.byteCount + Profiles.overheadBytes }
        if case .some = origin { total += MemoryLayout<OriginProfile>.stride + 32 }
        if let account { total += account.value.memoryBytes }
        return total
    }
}

/// A byte that says which parts follow, and those parts. An empty record has no bytes at all.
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

    func encode(into writer: inout ByteWriter) {
        var parts: Parts = []
        if case .some = user { parts.insert(.user) }
        if case .some = merchant { parts.insert(.merchant) }
        if case .some = origin { parts.insert(.origin) }
        if case .some = account { parts.insert(.account) }
        if !cells.isEmpty { parts.insert(.cells) }
        if !bytes.isEmpty { parts.insert(.bytes) }
        guard !parts.isEmpty else { return }
        writer.write(parts.rawValue)
        user?.encode(into: &writer)
        merchant?.encode(into: &writer)
        origin?.value.encode(into: &writer)
        account?.value.encode(into: &writer)
        if !cells.isEmpty { StoredCell.encode(cells, into: &writer) }
        if !bytes.isEmpty { writer.append(bytes) }
    }

    init(decoding encoded: UnsafeRawBufferPointer) throws(MalformedBytes) {
        guard !encoded.isEmpty else { return }
        var reader = ByteReader(encoded)
        let parts = Parts(rawValue: try reader.read())
        if parts.contains(.user) { user = try UserProfile(from: &reader) }
        if parts.contains(.merchant) { merchant = try MerchantProfile(from: &reader) }
        if parts.contains(.origin) { origin = Box(try OriginProfile(from: &reader)) }
        if parts.contains(.account) { account = Box(try AccountProfile(from: &reader)) }
        if parts.contains(.cells) { cells = try StoredCell.decode(from: &reader) }
        if parts.contains(.bytes) { bytes = Array(try reader.take(reader.remaining)) }
        try reader.expectEnd()
    }
}
