import Basics
import CCompression
import CZlib

/// The compression of a column's pages.
enum ParquetCodec: Int {
    case uncompressed, snappy, gzip, lzo, brotli, lz4, zstd, lz4Raw

    var isSupported: Bool { self != .lzo && self != .brotli }

    /// False unless the input unpacks to exactly `count` bytes. Both sizes must be below 2^31.
    func unpack(_ input: UnsafeRawBufferPointer, to output: UnsafeMutableRawPointer, count: Int) -> Bool {
        guard count > 0, let source = input.baseAddress?.assumingMemoryBound(to: CChar.self) else { return count == 0 }
        let target = output.assumingMemoryBound(to: CChar.self)
        switch self {
        case .uncompressed, .lzo, .brotli: return false
        case .snappy:
            var length = count
            return snappy_uncompress(source, input.count, target, &length) == SNAPPY_OK && length == count
        case .gzip: return Self.gunzip(input, output, count)
        case .zstd: return ZSTD_decompress(target, count, source, input.count) == count
        case .lz4Raw: return LZ4_decompress_safe(source, target, Int32(input.count), Int32(count)) == count
        // Writers use this number both for Hadoop's frames and for a bare block.
        case .lz4: return Self.unframe(input, output, count) || Self.lz4Raw.unpack(input, to: output, count: count)
        }
    }

    /// A frame has its unpacked size, and then blocks with their packed sizes.
    private static func unframe(_ input: UnsafeRawBufferPointer, _ output: UnsafeMutableRawPointer, _ count: Int)
        -> Bool
    {
        var (reader, done) = (ByteReader(input), 0)
        while done < count {
            guard let size = try? reader.read(UInt32.self).byteSwapped, size <= count - done else { return false }
            let end = done + Int(size)
            while done < end {
                guard let block = try? reader.take(Int(reader.read(UInt32.self).byteSwapped)) else { return false }
                let written = LZ4_decompress_safe(
                    block.baseAddress?.assumingMemoryBound(to: CChar.self),
                    output.assumingMemoryBound(to: CChar.self) + done, Int32(block.count), Int32(end - done))
                guard written > 0 else { return false }
                done += Int(written)
            }
        }
        return true
    }

    private static func gunzip(_ input: UnsafeRawBufferPointer, _ output: UnsafeMutableRawPointer, _ count: Int) -> Bool
    {
        var stream = z_stream()
        stream.next_in = UnsafeMutablePointer(mutating: input.baseAddress?.assumingMemoryBound(to: UInt8.self))
        stream.next_out = output.assumingMemoryBound(to: UInt8.self)
        (stream.avail_in, stream.avail_out) = (UInt32(input.count), UInt32(count))
        return withUnsafeMutablePointer(to: &stream) { stream in
            guard inflateInit2_(stream, 32 + 15, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size)) == Z_OK else {
                return false
            }
            defer { inflateEnd(stream) }
            // A page may have several gzip members.
            while inflate(stream, Z_FINISH) == Z_STREAM_END {
                if stream.pointee.avail_in == 0 { return stream.pointee.avail_out == 0 }
                inflateReset(stream)
            }
            return false
        }
    }
}
