import Basics
import HTTPSClient
import NIOCore
import NIOEmbedded
import NIOHTTP1
import Testing

@Suite struct BareResponseDecoderTests {
    private struct Answer: Equatable {
        var status = 0
        var closes = false
        var body: [UInt8] = []
    }

    /// The answers that come of these bytes when they arrive in random pieces.
    private func answers(of bytes: [UInt8], _ random: inout SeededRandom) throws -> [Answer] {
        let channel = EmbeddedChannel(handler: BareResponseDecoder())
        var rest = bytes[...]
        while !rest.isEmpty {
            let piece = rest.prefix(Int.random(in: 1...300, using: &random))
            rest = rest.dropFirst(piece.count)
            try channel.writeInbound(ByteBuffer(bytes: piece))
        }
        var (answers, answer) = ([Answer](), Answer())
        while let part = try channel.readInbound(as: HTTPClientResponsePart.self) {
            switch part {
            case .head(let head): answer = Answer(status: Int(head.status.code), closes: !head.isKeepAlive)
            case .body(let body): answer.body += body.readableBytesView
            case .end: answers.append(answer)
            }
        }
        return answers
    }

    private func sample(_ random: inout SeededRandom) -> (answers: [Answer], bytes: [UInt8]) {
        let answers = (0..<3).map { _ in
            Answer(
                status: .random(in: 200...599, using: &random), closes: .random(using: &random),
                body: (0..<Int.random(in: 0...200, using: &random)).map { _ in .random(in: 0...50, using: &random) })
        }
        let bytes = answers.flatMap { answer in
            let fields = [
                "\(Bool.random(using: &random) ? "Content-Length" : "content-length"): \(answer.body.count)",
                "x-content-length: 7", answer.closes ? "Connection: close" : "connection: keep-alive",
            ].shuffled(using: &random)
            return Array("HTTP/1.1 \(answer.status) Any\r\n\(fields.joined(separator: "\r\n"))\r\n\r\n".utf8)
                + answer.body
        }
        return (answers, bytes)
    }

    @Test func keepsRetryAfter() throws {
        let channel = EmbeddedChannel(handler: BareResponseDecoder())
        try channel.writeInbound(ByteBuffer(string: "HTTP/1.1 429 Any\r\nRetry-After: 12\r\ncontent-length: 0\r\n\r\n"))
        let head = HTTPResponseHead(version: .http1_1, status: .tooManyRequests, headers: ["retry-after": "12"])
        #expect(try channel.readInbound(as: HTTPClientResponsePart.self) == .head(head))
    }

    @Test func readsAnswersHoweverTheyArrive() throws {
        var random = SeededRandom(seed: 1)
        for _ in 0..<200 {
            let (expected, bytes) = sample(&random)
            #expect(try answers(of: bytes, &random) == expected)
        }
    }

    @Test func damagedBytesGiveAnswersOrAParserError() throws {
        var random = SeededRandom(seed: 2)
        var refusals = 0
        for _ in 0..<500 {
            var bytes = sample(&random).bytes
            for _ in 0..<3 { bytes[.random(in: bytes.indices, using: &random)] = .random(in: 0...255, using: &random) }
            do {
                #expect(try answers(of: bytes, &random).count <= 3)
            } catch is HTTPParserError {
                refusals += 1
            }
        }
        #expect(refusals > 0)
    }

    @Test(arguments: [
        "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n", "SSH-2.0\r\n",
        "HTTP/1.1 200 OK\r\ncontent-length: 999999999\r\n\r\n",
        "HTTP/1.1 200 OK\r\n" + String(repeating: "a: b\r\n", count: 3_000),
    ])
    func refusesWhatItCannotRead(_ text: String) {
        var random = SeededRandom(seed: 3)
        #expect(throws: HTTPParserError.self) { try answers(of: Array(text.utf8), &random) }
    }
}
