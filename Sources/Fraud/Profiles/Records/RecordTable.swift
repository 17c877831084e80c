import Basics
import RecordStore

/// A record in memory.
struct CachedRecord: Sendable {
    var record = StateRecord()
    /// `Records.clock` at its last change.
    var changedAt: Int64 = 0
    /// The savepoint for which its earlier value is already kept.
    var savepoint: UInt64 = 0
    /// The checksum of the stored record. Nil if that was still being written when this one replaced it.
    var stored: RecordChecksum? = RecordChecksum()
    /// False if it was only fetched into its layer. The layer's write then leaves it out.
    var isChanged = false
}

typealias RecordTable = Generation<RecordKey, CachedRecord>

extension RecordTable {
    /// Has the processor fetch a record's parts. It reads the references as addresses, because to retain one would wait
    /// for it. A wrong guess would cost only time.
    @inline(__always)
    func prefetchRecord(at position: Int) {
        values.withUnsafeBytes { all in
            @discardableResult
            func prefetch(field: Int, bytes: Int) -> Bool {
                let offset = position * MemoryLayout<CachedRecord>.stride + field * MemoryLayout<UnsafeRawPointer>.size
                guard let address = all.load(fromByteOffset: offset, as: UnsafeRawPointer?.self) else { return false }
                prefetchMemory(at: address, bytes: 16 + bytes)
                return true
            }
            let isParty =
                prefetch(field: 0, bytes: UserProfile.byteCount) || prefetch(field: 1, bytes: MerchantProfile.byteCount)
            prefetch(field: 2, bytes: MemoryLayout<OriginProfile>.size)
            prefetch(field: 3, bytes: MemoryLayout<StoredCell>.stride * (isParty ? 24 : 8))
            prefetch(field: 4, bytes: 64)
        }
    }
}

extension RecordTable {
    /// The table as the store reads it.
    var unwritten: any UnwrittenRecords { Unwritten(table: self) }
}

/// `RecordTable` is a generic type, whose own conformance would not be specialised.
private struct Unwritten: UnwrittenRecords {
    let table: RecordTable

    var changes: [RecordChange] {
        var changes: [RecordChange] = []
        for position in table.keys.indices where table.values[position].isChanged {
            changes.append(
                RecordChange(
                    key: table.keys[position], position: position, changedAt: table.values[position].changedAt,
                    stored: table.values[position].stored))
        }
        return changes
    }

    var storedChecksums: [RecordChecksum?] { table.values.indices.map { table.values[$0].stored } }

    func positionOfChange(_ key: RecordKey) -> Int? {
        table.find(key).position.flatMap { table.values[$0].isChanged ? $0 : nil }
    }

    func prefetch(at position: Int) { table.prefetchRecord(at: position) }
    func encode(at position: Int, into writer: inout ByteWriter) { table.values[position].record.encode(into: &writer) }
}
