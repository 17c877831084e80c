/// Cuts a byte stream into frames: a 32-bit little-endian length, then as many bytes.
///
/// The stream is decrypted into the decoder's memory, and frames are lent from there. So a small frame is never copied.
/// Of a frame that is longer than the memory, the part that had come when its length was read is copied once.
package final class FrameDecoder {
    package static let headerBytes = 4
    private static let usualBytes = 128 * 1024
    private static let keptBytes = 1 << 20
    /// If less of a frame is missing, it is read together with what follows.
    private static let greedyBytes = 16 * 1024

    /// The longest frame allowed from here on, in bytes.
    package var maxFrameBytes: Int
    private var memory: UnsafeMutableRawBufferPointer
    private var start = 0
    private var end = 0

    package init(maxFrameBytes: Int) {
        self.maxFrameBytes = maxFrameBytes
        memory = .allocate(byteCount: Self.headerBytes + min(maxFrameBytes, Self.usualBytes), alignment: 16)
    }

    deinit { memory.deallocate() }

    /// Bytes of frames that are not complete.
    package var bufferedBytes: Int { end - start }

    /// Bytes of memory held.
    package var capacity: Int { memory.count }

    /// Free memory for the next bytes of the stream, at least one. Ends the loan of the frames from `next`.
    package func prepare() -> UnsafeMutableRawBufferPointer {
        if start == end {
            start = 0
            end = 0
        }
        let frameBytes = Self.headerBytes + min(length ?? 0, maxFrameBytes)
        if frameBytes > memory.count {
            reallocate(frameBytes)
        } else if start == end, memory.count > Self.keptBytes {
            reallocate(Self.usualBytes)
        } else if start + frameBytes > memory.count || end == memory.count {
            memory.copyMemory(from: UnsafeRawBufferPointer(rebasing: memory[start..<end]))
            end -= start
            start = 0
        }
        let missing = frameBytes - (end - start)
        // Only the rest of a long frame is read, so that nothing after it has to be moved.
        let limit = missing > Self.greedyBytes ? end + missing : memory.count
        return UnsafeMutableRawBufferPointer(rebasing: memory[end..<limit])
    }

    /// `count` bytes have been written to the memory that `prepare` gave.
    package func commit(_ count: Int) {
        precondition(count >= 0 && end + count <= memory.count, "more bytes committed than prepared")
        end += count
    }

    /// The next complete frame, borrowed until `prepare` is called; nil if there is none yet.
    package func next() throws(ConnectionFailure) -> UnsafeRawBufferPointer? {
        guard let length else { return nil }
        guard length >= 1, length <= maxFrameBytes else {
            throw ConnectionFailure("a frame of \(length) bytes, where 1 to \(maxFrameBytes) are allowed")
        }
        let first = start + Self.headerBytes
        guard end - first >= length else { return nil }
        start = first + length
        return UnsafeRawBufferPointer(rebasing: memory[first..<first + length])
    }

    /// The length of the next frame, once its header is complete.
    private var length: Int? {
        guard end - start >= Self.headerBytes else { return nil }
        return Int(UInt32(littleEndian: memory.loadUnaligned(fromByteOffset: start, as: UInt32.self)))
    }

    private func reallocate(_ bytes: Int) {
        let larger = UnsafeMutableRawBufferPointer.allocate(byteCount: bytes, alignment: 16)
        larger.copyMemory(from: UnsafeRawBufferPointer(rebasing: memory[start..<end]))
        memory.deallocate()
        memory = larger
        end -= start
        start = 0
    }
}

/// Frames on their way out, given to TLS in pieces of the size of its records.
package struct FrameQueue {
    package static let headerBytes = FrameDecoder.headerBytes
    /// The longest plaintext of one TLS record.
    package static let recordBytes = 16 * 1024

    /// Headers and payloads in turn.
    private var parts: [[UInt8]] = []
    /// The first part that has bytes left, and how many of its bytes are gone.
    private var head = 0
    private var headOffset = 0
    /// With the headers.
    package private(set) var byteCount = 0

    package init() {}

    package var isEmpty: Bool { byteCount == 0 }

    package mutating func append(_ frame: [UInt8]) {
        precondition(!frame.isEmpty && frame.count <= Int(UInt32.max), "a frame has 1 byte or more")
        parts.append(withUnsafeBytes(of: UInt32(frame.count).littleEndian, Array.init))
        parts.append(frame)
        byteCount += Self.headerBytes + frame.count
    }

    package mutating func removeAll() { self = FrameQueue() }

    /// Takes the next bytes, at most one record, and gives them to `body`. Small parts are gathered in `staging`, which
    /// holds one record; a record within a long part is not copied.
    package mutating func takeRecord<Failure: Error>(
        staging: UnsafeMutableRawBufferPointer, _ body: (UnsafeRawBufferPointer) throws(Failure) -> Void
    ) throws(Failure) {
        precondition(staging.count == Self.recordBytes, "the staging memory holds one record")
        if isEmpty { return }
        let first = parts[head]
        let start = headOffset
        if first.count - start >= Self.recordBytes {
            advance(Self.recordBytes)
            return try first.withUnsafeBufferPointer { (bytes) throws(Failure) in
                try body(UnsafeRawBufferPointer(UnsafeBufferPointer(rebasing: bytes[start..<start + Self.recordBytes])))
            }
        }
        var filled = 0
        while filled < staging.count, !isEmpty {
            let count = min(staging.count - filled, parts[head].count - headOffset)
            parts[head].withUnsafeBytes { part in
                UnsafeMutableRawBufferPointer(rebasing: staging[filled...])
                    .copyMemory(from: UnsafeRawBufferPointer(rebasing: part[headOffset..<headOffset + count]))
            }
            filled += count
            advance(count)
        }
        try body(UnsafeRawBufferPointer(rebasing: staging[..<filled]))
    }

    private mutating func advance(_ count: Int) {
        headOffset += count
        byteCount -= count
        guard headOffset == parts[head].count else { return }
        parts[head] = []
        headOffset = 0
        head += 1
        // The array moves only when at least half of it is empty, so a frame has a constant cost.
        if head == parts.count {
            parts.removeAll(keepingCapacity: parts.capacity <= 1024)
            head = 0
        } else if head >= 64, head * 2 >= parts.count {
            parts.removeFirst(head)
            head = 0
        }
    }
}
