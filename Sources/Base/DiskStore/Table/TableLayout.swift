import Basics
import CXXHash

/// The bytes of a table: a file of sorted records that never changes. Numbers are little-endian.
///
///     table    section … section, directory, length of the directory (4 bytes), its checksum (4 bytes)
///     section  record … record, zeros up to a multiple of 64, lines of the filter, lines of the hash table
///     record   checksum (4 bytes), length of the value (4 bytes), key (18 bytes), value
///     line     15 words of 4 bytes, checksum (4 bytes)
///
/// A record without a value removes its key from the older tables. Each section has a filter and a hash table of its own,
/// so writing a table of any size takes little memory. `TableDirectory` says where the sections are.
///
/// Each checksum covers so little that every read verifies it. It also depends on the table's seed and on its place in
/// the file, so bytes that a disk has put in the wrong place are damage too.
enum TableLayout {
    static let checksumBytes = 4
    static let recordHeadBytes = 26

    /// - Parameter bytes: what the checksum covers.
    @inline(__always)
    static func checksum(of bytes: UnsafeRawBufferPointer, at offset: Int, seed: UInt64) -> UInt32 {
        #if FUZZING
            // A fuzzer can't guess checksums, and must reach the code behind them.
            return 0
        #else
            let place = mixed(seed &+ UInt64(truncatingIfNeeded: offset))
            return UInt32(truncatingIfNeeded: XXH3_64bits(bytes.baseAddress, bytes.count) ^ place)
        #endif
    }

    /// The last step of SplitMix64.
    @inline(__always)
    static func mixed(_ number: UInt64) -> UInt64 {
        var bits = (number ^ number >> 30) &* 0xBF58_476D_1CE4_E5B9
        bits = (bits ^ bits >> 27) &* 0x94D0_49BB_1331_11EB
        return bits ^ bits >> 31
    }
}

/// The bytes of one record. They begin with its head.
struct TableRecord {
    let bytes: UnsafeRawBufferPointer

    /// The size that the head gives, which may not be checked yet.
    var byteCount: Int { TableLayout.recordHeadBytes + Int(bytes.loadUnaligned(fromByteOffset: 4, as: UInt32.self)) }

    var key: StoreKey {
        StoreKey(
            prefix: bytes.loadUnaligned(fromByteOffset: 8, as: UInt16.self),
            high: bytes.loadUnaligned(fromByteOffset: 10, as: UInt64.self),
            low: bytes.loadUnaligned(fromByteOffset: 18, as: UInt64.self))
    }

    var value: UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: bytes[TableLayout.recordHeadBytes...]) }

    func isSound(at offset: Int, seed: UInt64) -> Bool {
        bytes.loadUnaligned(as: UInt32.self) == checksum(at: offset, seed: seed)
    }

    private func checksum(at offset: Int, seed: UInt64) -> UInt32 {
        let covered = UnsafeRawBufferPointer(rebasing: bytes[TableLayout.checksumBytes...])
        return TableLayout.checksum(of: covered, at: offset, seed: seed)
    }

    /// - Parameter room: exactly as large as the record.
    static func write(
        _ key: StoreKey, _ value: UnsafeRawBufferPointer, into room: UnsafeMutableRawBufferPointer, at offset: Int,
        seed: UInt64
    ) {
        room.storeBytes(of: UInt32(value.count), toByteOffset: 4, as: UInt32.self)
        room.storeBytes(of: key.prefix, toByteOffset: 8, as: UInt16.self)
        room.storeBytes(of: key.high, toByteOffset: 10, as: UInt64.self)
        room.storeBytes(of: key.low, toByteOffset: 18, as: UInt64.self)
        UnsafeMutableRawBufferPointer(rebasing: room[TableLayout.recordHeadBytes...]).copyMemory(from: value)
        let checksum = TableRecord(bytes: UnsafeRawBufferPointer(room)).checksum(at: offset, seed: seed)
        room.storeBytes(of: checksum, as: UInt32.self)
    }
}
