import CZlib
import HTTPTypes
import NIOCore

extension Request {
    /// Decompresses the body and takes a byte-order mark off a text.
    ///
    /// - Parameter body: what the route accepts. Its limit counts before and after.
    mutating func decodeBody(_ body: Route.Body, _ configuration: GatewayConfiguration) async throws {
        if let format = try compression() {
            let (compressed, limit, reservation) = (self.body, body.maxBytes(configuration), reservation)
            // Other connections of this event loop would wait.
            self.body = try await withTaskExecutorPreference(globalConcurrentExecutor) {
                try format.inflated(compressed, atMost: limit) { bytes throws(Problem) in try reservation?.add(bytes) }
            }
        }
        if body.isText, self.body.getInteger(at: self.body.readerIndex, as: UInt8.self) == 0xEF,
            self.body.readableBytesView.starts(with: [0xEF, 0xBB, 0xBF])
        {
            self.body.moveReaderIndex(forwardBy: 3)
        }
    }

    /// Nil if the body is not compressed. Throws status 415 for what the gateway does not decompress.
    private func compression() throws(Problem) -> Compression? {
        guard body.readableBytes > 0, let field = list(.contentEncoding) else { return nil }
        switch field.lowercased() {
        case "gzip", "x-gzip": return .gzip
        case "deflate": return .deflate
        // Some programs put the charset here.
        case "", "identity", "utf-8", "utf8": return nil
        default:
            throw Problem(
                .unsupportedContentEncoding, "the body may have the Content-Encoding gzip or deflate, or none",
                fields: [.acceptEncoding: "gzip, deflate"])
        }
    }
}

/// How a body is compressed.
private enum Compression {
    /// RFC 1952.
    case gzip
    /// RFC 1950. Some clients leave out its header and checksum.
    case deflate

    /// Throws status 413 for a body of more than `limit` bytes, without decompressing all of it.
    ///
    /// - Parameter reserve: is told how many more bytes there are.
    func inflated(
        _ compressed: ByteBuffer, atMost limit: Int, reserve: (Int) throws(Problem) -> Void
    ) throws(Problem) -> ByteBuffer {
        var stream = z_stream()
        let size = Int32(MemoryLayout<z_stream>.size)
        guard inflateInit2_(&stream, windowBits(of: compressed), ZLIB_VERSION, size) == Z_OK else {
            throw Problem(.overloaded, "there is no memory to decompress the body", retryAfterSeconds: 1)
        }
        defer { inflateEnd(&stream) }
        var plain = ByteBuffer()
        try compressed.withUnsafeReadableBytes { input throws(Problem) in
            stream.next_in = UnsafeMutablePointer(mutating: input.bindMemory(to: UInt8.self).baseAddress)
            stream.avail_in = UInt32(input.count)
            var status = Z_OK
            while status != Z_STREAM_END || stream.avail_in > 0 {
                // A gzip body may have several parts.
                if status == Z_STREAM_END { inflateReset(&stream) }
                let room = min(limit + 1 - plain.readableBytes, max(1024, min(4 * Int(stream.avail_in), 256 << 10)))
                guard room > 0 else { throw .bodyTooLarge(limit) }
                let written = plain.writeWithUnsafeMutableBytes(minimumWritableBytes: room) { output in
                    stream.next_out = output.bindMemory(to: UInt8.self).baseAddress
                    stream.avail_out = UInt32(room)
                    status = inflate(&stream, Z_NO_FLUSH)
                    return room - Int(stream.avail_out)
                }
                try reserve(written)
                guard status == Z_OK || status == Z_STREAM_END else {
                    let reason = stream.msg.map { String(cString: $0) } ?? "it ends too early"
                    throw Problem(.malformedDocument, "the body can't be decompressed: \(reason)")
                }
            }
        }
        guard plain.readableBytes <= limit else { throw .bodyTooLarge(limit) }
        return plain
    }

    /// How zlib shall read the body.
    private func windowBits(of compressed: ByteBuffer) -> Int32 {
        switch self {
        case .gzip: return 16 + MAX_WBITS
        case .deflate:
            let header = compressed.getInteger(at: compressed.readerIndex, as: UInt16.self) ?? 0
            let hasHeader = Int32(header >> 8 & 0x0F) == Z_DEFLATED && header.isMultiple(of: 31)
            return hasHeader ? MAX_WBITS : -MAX_WBITS
        }
    }
}
