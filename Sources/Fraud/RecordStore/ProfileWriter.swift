public import Basics

/// Writes the numbers of one profile as `ByteWriter` does, but into memory of a fixed size. A checkpoint has tens of
/// millions of them, and to append each to an array takes several times as long.
@usableFromInline
package struct ProfileWriter {
    @usableFromInline let room: UnsafeMutableRawBufferPointer
    @usableFromInline package internal(set) var count = 0

    @usableFromInline
    init(_ room: UnsafeMutableRawBufferPointer) { self.room = room }

    @inlinable
    package static func append(to writer: inout ByteWriter, atMost bytes: Int, _ body: (inout ProfileWriter) -> Void) {
        withUnsafeTemporaryAllocation(byteCount: bytes, alignment: 1) { room in
            var own = ProfileWriter(room)
            body(&own)
            writer.append(UnsafeRawBufferPointer(rebasing: room[..<own.count]))
        }
    }

    @inlinable
    package static func bytes(atMost count: Int, _ body: (inout ProfileWriter) -> Void) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: count) { room, filled in
            var own = ProfileWriter(UnsafeMutableRawBufferPointer(room))
            body(&own)
            filled = own.count
        }
    }

    @inlinable @inline(__always)
    package mutating func write<Number: FixedWidthInteger & BitwiseCopyable>(_ number: Number) {
        precondition(count + MemoryLayout<Number>.size <= room.count, "a profile is no larger than in memory")
        room.storeBytes(of: number.littleEndian, toByteOffset: count, as: Number.self)
        count += MemoryLayout<Number>.size
    }

    @inlinable
    package mutating func append(_ bytes: UnsafeRawBufferPointer) {
        precondition(count + bytes.count <= room.count, "a profile is no larger than in memory")
        UnsafeMutableRawBufferPointer(rebasing: room[count...]).copyMemory(from: bytes)
        count += bytes.count
    }

    @inlinable
    package mutating func write(_ number: Float) { write(number.bitPattern) }
    @inlinable
    package mutating func write(_ number: Double) { write(number.bitPattern) }

    /// Seven bits in each of at most ten bytes, the lowest first. The highest bit says that more follow.
    @inlinable @inline(__always)
    package mutating func writeVarint(_ number: UInt64) {
        var rest = number
        while rest >= 0x80 {
            write(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        write(UInt8(rest))
    }
}

extension ByteReader {
    /// See `ProfileWriter.writeVarint`.
    @inlinable @inline(__always)
    package mutating func readVarint() throws(MalformedBytes) -> UInt64 {
        var number: UInt64 = 0
        for place in 0..<10 {
            let byte = try read(UInt8.self)
            number |= UInt64(byte & 0x7F) &<< (7 &* place)
            if byte < 0x80 { return number }
        }
        throw MalformedBytes(offset: offset, reason: "a number of more than ten bytes")
    }
}
