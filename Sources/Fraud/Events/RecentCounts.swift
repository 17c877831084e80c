package import Basics

/// How often each of a few bins occurred lately. All counts are halved when there are `capacity`, so older ones count less.
@usableFromInline
package struct RecentCounts: Sendable, Equatable {
    private let capacity: UInt32
    @usableFromInline var counts: [UInt32]
    package private(set) var total: UInt32 = 0

    package init(bins: Int, capacity: UInt32) {
        self.capacity = capacity
        counts = [UInt32](repeating: 0, count: bins)
    }

    @inlinable
    package subscript(bin: Int) -> UInt32 { counts[bin] }

    package func sum(above bin: Int) -> UInt32 {
        counts.withUnsafeBufferPointer { UnsafeBufferPointer(rebasing: $0[(bin + 1)...]).reduce(0, &+) }
    }

    package mutating func add(_ bin: Int) {
        if total >= capacity {
            counts = counts.map { $0 / 2 }
            total = counts.reduce(0, +)
        }
        counts[bin] += 1
        total += 1
    }

    package func encode(into writer: inout ByteWriter) {
        for count in counts { writer.write(count) }
    }

    /// Replaces all counts by the encoded ones.
    package mutating func decode(from reader: inout ByteReader) throws(MalformedBytes) {
        var sum: UInt64 = 0
        for bin in counts.indices {
            counts[bin] = try reader.read()
            sum += UInt64(counts[bin])
        }
        guard sum <= capacity else {
            throw MalformedBytes(offset: reader.offset, reason: "\(sum) counts where \(capacity) are the most")
        }
        total = UInt32(sum)
    }
}
