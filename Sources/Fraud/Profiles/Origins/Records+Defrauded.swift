import RecordStore

/// The number of known frauds of each customer, by the mark with which origins name their customers.
///
/// A payment asks about up to 36 other customers, and nearly none of them has a fraud. With a record for each, those
/// would be reads from disk. So the marks share a few records, which stay in memory: sorted numbers of eight bytes,
/// with the mark in the upper half and the count in the lower.
extension Records {
    private static let entryBytes = 8
    /// These bits of a mark select one of 1,024 records.
    private static let recordMask: UInt32 = 0x3FF

    static func key(ofDefrauded mark: UInt32) -> RecordKey { RecordKey(.defrauded, UInt64(mark & recordMask)) }

    subscript(fraudsOf mark: UInt32) -> UInt32 {
        get { read(Self.key(ofDefrauded: mark)) { Self.find(mark, in: $0.bytes).frauds } }
        set {
            update(Self.key(ofDefrauded: mark)) { record, arena in
                let (offset, frauds) = Self.find(mark, in: record.bytes)
                if frauds > 0 { record.bytes.removeSubrange(offset..<offset + Self.entryBytes) }
                guard newValue > 0 else { return }
                withUnsafeBytes(of: (UInt64(mark) << 32 | UInt64(newValue)).littleEndian) { entry in
                    for byte in entry.reversed() { record.bytes.insert(byte, at: offset, in: &arena) }
                }
            }
        }
    }

    /// Returns the offset at which the mark is or belongs, and its frauds.
    private static func find(_ mark: UInt32, in bytes: Arena.List<UInt8>) -> (offset: Int, frauds: UInt32) {
        bytes.withUnsafeBytes { bytes in
            var low = 0
            var high = bytes.count / entryBytes
            while low < high {
                let middle = (low + high) / 2
                let offset = entryBytes * middle
                let entry = UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
                if entry >> 32 == mark { return (offset, UInt32(truncatingIfNeeded: entry)) }
                if entry >> 32 < mark { low = middle + 1 } else { high = middle }
            }
            return (entryBytes * low, 0)
        }
    }
}
