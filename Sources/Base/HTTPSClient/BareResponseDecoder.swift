package import NIOCore
package import NIOHTTP1

/// Reads answers that have a `Content-Length`, and keeps only `Connection: close` and `Retry-After`. For benchmarks: on
/// a small machine a complete HTTP client takes much of the processor time that the nodes should get.
package final class BareResponseDecoder: ChannelInboundHandler {
    package typealias InboundIn = ByteBuffer
    package typealias InboundOut = HTTPClientResponsePart

    private static let maxHeadBytes = 16_384

    private var received: ByteBuffer?

    package init() {}

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        received.setOrWriteImmutableBuffer(unwrapInboundIn(data))
        do {
            while let bytes = received, let (head, headBytes, bodyBytes) = try Self.head(of: bytes),
                let body = bytes.getSlice(at: bytes.readerIndex + headBytes, length: bodyBytes)
            {
                received?.moveReaderIndex(forwardBy: headBytes + bodyBytes)
                if received?.readableBytes == 0 { received = nil }
                context.fireChannelRead(wrapInboundOut(.head(head)))
                context.fireChannelRead(wrapInboundOut(.body(body)))
                context.fireChannelRead(wrapInboundOut(.end(nil)))
            }
        } catch {
            received = nil
            context.fireErrorCaught(error)
        }
    }

    /// Nil while the head is incomplete.
    private static func head(of buffer: ByteBuffer) throws -> (HTTPResponseHead, headBytes: Int, bodyBytes: Int)? {
        try buffer.withUnsafeReadableBytes { bytes in
            var rest = bytes.prefix(maxHeadBytes)
            var status: Int?
            var length: Int?
            var headers = HTTPHeaders()
            while let end = rest.firstIndex(of: UInt8(ascii: "\n")) {
                let line = rest[..<end].dropLast()
                rest = rest[(end + 1)...]
                guard let status else {
                    status = number(value(of: line, after: "http/1.1 ")?.prefix(3))
                    if status == nil { throw HTTPParserError.invalidStatus }
                    continue
                }
                guard !line.isEmpty else {
                    guard let length, length <= CurlTransfer.maxBodyBytes else {
                        throw HTTPParserError.invalidContentLength
                    }
                    let head = HTTPResponseHead(version: .http1_1, status: .init(statusCode: status), headers: headers)
                    return (head, end + 1, length)
                }
                length = number(value(of: line, after: "content-length: ")) ?? length
                if value(of: line, after: "connection: close") != nil {
                    headers.add(name: "connection", value: "close")
                }
                if let seconds = number(value(of: line, after: "retry-after: ")) {
                    headers.add(name: "retry-after", value: String(seconds))
                }
            }
            guard bytes.count < maxHeadBytes else { throw HTTPParserError.headerOverflow }
            return nil
        }
    }

    private typealias Bytes = Slice<UnsafeRawBufferPointer>

    /// - Parameter front: in lower case.
    private static func value(of line: Bytes, after front: StaticString) -> Bytes? {
        let front = UnsafeBufferPointer(start: front.utf8Start, count: front.utf8CodeUnitCount)
        return line.starts(with: front) { $0 | 0x20 == $1 } ? line.dropFirst(front.count) : nil
    }

    private static func number(_ digits: Bytes?) -> Int? {
        guard let digits, (1...9).contains(digits.count), digits.allSatisfy({ $0 &- 48 < 10 }) else { return nil }
        return digits.reduce(0) { 10 * $0 + Int($1 - 48) }
    }
}
