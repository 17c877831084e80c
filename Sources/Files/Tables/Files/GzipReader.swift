import CZlib

/// Unpacks gzip with any number of members. It uses zlib, because libarchive does not check their checksums.
final class GzipReader: ByteSupply {
    private let packed: UnpackedBytes
    private let input = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: 128 << 10)
    /// zlib keeps its address.
    private let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
    private var isInMember = true

    init(_ packed: UnpackedBytes) throws(TableError) {
        self.packed = packed
        stream.initialize(to: z_stream())
        // The largest window, plus 16 for gzip's header.
        guard inflateInit2_(stream, 15 + 16, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size)) == Z_OK else {
            throw .unreadable(packed.path, "zlib has no memory")
        }
    }

    deinit {
        inflateEnd(stream)
        stream.deallocate()
        input.deallocate()
    }

    func read(into buffer: UnsafeMutableBufferPointer<UInt8>) throws(TableError) -> Int {
        stream.pointee.next_out = buffer.baseAddress
        stream.pointee.avail_out = UInt32(buffer.count)
        while stream.pointee.avail_out == buffer.count {
            if stream.pointee.avail_in == 0 {
                stream.pointee.next_in = input.baseAddress
                stream.pointee.avail_in = UInt32(try packed.read(into: input))
                if stream.pointee.avail_in > 0 { continue }
                guard !isInMember else { throw .unreadable(packed.path, "the packed data ends early") }
                break
            } else if isInMember {
                let code = inflate(stream, Z_NO_FLUSH)
                guard code == Z_OK || code == Z_STREAM_END else {
                    let cause = stream.pointee.msg.map { " (\(String(cString: $0)))" } ?? ""
                    throw .unreadable(packed.path, "the gzip data is damaged\(cause)")
                }
                isInMember = code == Z_OK
            } else if stream.pointee.next_in.pointee == 0 {
                // Some programs fill the last block with zeros.
                stream.pointee.next_in += 1
                stream.pointee.avail_in -= 1
            } else {
                guard stream.pointee.next_in.pointee == 0x1F else { throw .trailingBytes(packed.path) }
                inflateReset(stream)
                isInMember = true
            }
        }
        return buffer.count - Int(stream.pointee.avail_out)
    }
}
