internal import Glibc

/// The place of a log's segments: a directory, or what a simulation uses instead.
package protocol SegmentStore: Sendable {
    /// Sequence numbers of the segments, ascending.
    func segmentSequences() throws(RaftLogError) -> [UInt64]
    func openSegment(_ sequence: UInt64) throws(RaftLogError) -> SegmentFile
    /// A new segment: `block`, then zeros. Its content and name are durable when the call returns.
    func createSegment(_ sequence: UInt64, byteCount: Int, block: [UInt8]) throws(RaftLogError) -> SegmentFile
    /// Durable when the call returns.
    func removeSegment(_ sequence: UInt64) throws(RaftLogError)
    /// Makes all names durable.
    func sync() throws(RaftLogError)
    /// The name of the segment in errors.
    func path(of sequence: UInt64) -> String
}

/// Gives the writer its next segment.
protocol SegmentSupply: Sendable {
    /// Asks for segment `sequence` ahead of its use.
    func prepare(_ sequence: UInt64)
    /// A segment full of zeros, of at least `minimumBytes`.
    func take(_ sequence: UInt64, minimumBytes: Int) throws(RaftLogError) -> SegmentFile
}

/// An open segment file. It stays readable while it is referenced, even after it has been unlinked.
package final class SegmentFile: Sendable {
    package let sequence: UInt64
    package let path: String
    package let byteCount: Int
    private let descriptor: Int32
    private let calls: DiskCalls

    /// Takes over the descriptor.
    package init(sequence: UInt64, path: String, byteCount: Int, descriptor: Int32, calls: DiskCalls) {
        self.sequence = sequence
        self.path = path
        self.byteCount = byteCount
        self.descriptor = descriptor
        self.calls = calls
    }

    deinit { calls.close(descriptor) }

    func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(RaftLogError) {
        var written = 0
        while written < bytes.count {
            let count = calls.write(descriptor, UnsafeRawBufferPointer(rebasing: bytes[written...]), offset + written)
            if count < 0 {
                if errno == EINTR { continue }
                throw .system(call: "write", file: path, code: errno)
            }
            // Writing nothing would loop forever.
            guard count > 0 else { throw .system(call: "write", file: path, code: ENOSPC) }
            written += count
        }
    }

    func write(_ bytes: ArraySlice<UInt8>, at offset: Int) throws(RaftLogError) {
        try bytes.withUnsafeBufferPointer { (bytes) throws(RaftLogError) in
            try write(UnsafeRawBufferPointer(bytes), at: offset)
        }
    }

    /// Reserves all of the space at once: it is contiguous, and a full disk is noticed before time is spent on writing.
    func allocate(_ byteCount: Int) throws(RaftLogError) {
        let code = calls.allocate(descriptor, byteCount)
        guard code == 0 else { throw .system(call: "fallocate", file: path, code: code) }
    }

    /// Writes zeros to `range`. After fallocate alone, later fdatasyncs would have to convert blocks, at a journal
    /// commit each.
    func writeZeros(_ range: Range<Int>) throws(RaftLogError) {
        let zeros = [UInt8](repeating: 0, count: min(range.count, 256 << 10))
        for offset in stride(from: range.lowerBound, to: range.upperBound, by: 256 << 10) {
            try write(zeros.prefix(range.upperBound - offset), at: offset)
        }
    }

    /// Never called again after it has failed: the kernel may have dropped what it could not write.
    func sync() throws(RaftLogError) {
        guard calls.sync(descriptor) == 0 else { throw .system(call: "fdatasync", file: path, code: errno) }
    }

    /// Fills `target` from `offset`; false if the file ends before.
    func read(into target: UnsafeMutableRawBufferPointer, at offset: Int) throws(RaftLogError) -> Bool {
        var filled = 0
        while filled < target.count {
            let count = calls.read(
                descriptor, UnsafeMutableRawBufferPointer(rebasing: target[filled...]), offset + filled)
            if count < 0 {
                if errno == EINTR { continue }
                throw .system(call: "read", file: path, code: errno)
            }
            if count == 0 { return false }
            filled += count
        }
        return true
    }

    /// The same file, grown: durable zeros up to `byteCount`.
    func grown(to byteCount: Int) throws(RaftLogError) -> SegmentFile {
        precondition(byteCount >= self.byteCount, "a segment only grows")
        let copy = calls.duplicate(descriptor)
        guard copy >= 0 else { throw .system(call: "dup", file: path, code: errno) }
        let file = SegmentFile(sequence: sequence, path: path, byteCount: byteCount, descriptor: copy, calls: calls)
        try file.allocate(byteCount)
        try file.writeZeros(self.byteCount..<byteCount)
        try file.sync()
        return file
    }
}

/// A segment file with its header written.
struct Segment: Sendable {
    let file: SegmentFile
    /// The header's checksum, which is the start value of every other checksum in the segment.
    let seed: UInt32

    /// The smallest segment that holds a record of `span` bytes.
    static func byteCount(forRecordOf span: Int) -> Int { roundedUpToBlock(SegmentHeader.blockBytes + span) }

    static func roundedUpToBlock(_ offset: Int) -> Int {
        (offset + SegmentHeader.blockBytes - 1) & ~(SegmentHeader.blockBytes - 1)
    }
}

/// The system calls that durability depends on. Tests replace them by failing, slow or forgetful ones.
package struct DiskCalls: Sendable {
    /// As pwrite(2): file descriptor, bytes, offset in the file; the count written or -1 with `errno`.
    package var write: @Sendable (Int32, UnsafeRawBufferPointer, Int) -> Int
    /// As fdatasync(2): 0, or -1 with `errno`.
    package var sync: @Sendable (Int32) -> Int32
    /// As posix_fallocate(3) from the file's begin: file descriptor, bytes; 0 or an error number.
    package var allocate: @Sendable (Int32, Int) -> Int32
    /// As pread(2): file descriptor, target, offset in the file; the count read or -1 with `errno`.
    package var read: @Sendable (Int32, UnsafeMutableRawBufferPointer, Int) -> Int
    /// As dup(2), closed on exec: the copy, or -1 with `errno`.
    package var duplicate: @Sendable (Int32) -> Int32
    package var close: @Sendable (Int32) -> Void

    package init(
        write: @escaping @Sendable (Int32, UnsafeRawBufferPointer, Int) -> Int,
        sync: @escaping @Sendable (Int32) -> Int32,
        allocate: @escaping @Sendable (Int32, Int) -> Int32 = { posix_fallocate($0, 0, off_t($1)) },
        read: @escaping @Sendable (Int32, UnsafeMutableRawBufferPointer, Int) -> Int = {
            pread($0, $1.baseAddress!, $1.count, off_t($2))
        },
        duplicate: @escaping @Sendable (Int32) -> Int32 = { fcntl($0, F_DUPFD_CLOEXEC, 0) },
        close: @escaping @Sendable (Int32) -> Void = { _ = Glibc.close($0) }
    ) {
        self.write = write
        self.sync = sync
        self.allocate = allocate
        self.read = read
        self.duplicate = duplicate
        self.close = close
    }

    package static let system = DiskCalls(
        write: { pwrite($0, $1.baseAddress!, $1.count, off_t($2)) },
        sync: { fdatasync($0) })
}
