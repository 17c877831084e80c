import HTTPSClient
import NIOCore
import NIOSSL
import SocketFixture
import Testing

@Suite("Requests over a connection", .timeLimit(.minutes(5)))
struct HTTPSClientTests {
    private let client = HTTPSClient(.makeClientConfiguration())
    private let server: LoopbackSocket

    init() throws { server = try .listening() }

    /// Sends requests over one connection to a server that gives these answers, one to each, and then closes.
    private func exchange(
        _ answers: [String], timeout: TimeAmount = .seconds(30), needsBody: Bool = true
    ) async throws -> [HTTPSConnection.Exchange] {
        let serving = Task.detached { [server] in
            let socket = try server.accepted()
            for answer in answers {
                var head: [UInt8] = []
                while !head.suffix(4).elementsEqual("\r\n\r\n".utf8) { head += try socket.read(1) }
                // The client may close before it has all of an answer.
                try? socket.write(Array(answer.utf8), pieces: [1, 7, 30])
            }
            if answers.last?.isEmpty == true { _ = socket.ends() }
        }
        let endpoint = HTTPSEndpoint(host: "127.0.0.1", port: server.port, isEncrypted: false)
        let exchanges = try await client.run { [client] in
            let connection = try await client.connect(to: endpoint)
            var exchanges: [HTTPSConnection.Exchange] = []
            for _ in answers {
                exchanges.append(
                    await connection.exchange(
                        HTTPSRequest("GET", "/", token: nil), body: nil, timeout: timeout, needsBody: needsBody))
            }
            connection.close()
            return exchanges
        }
        try await serving.value
        return exchanges
    }

    @Test("Answers with a length, in chunks and until the connection ends are complete")
    func framing() async throws {
        let sized =
            "HTTP/1.1 202 Accepted\r\nContent-Type: text/plain\r\ncontent-length: 5\r\nRetry-After: 7\r\n\r\nhello"
        let chunked =
            "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
            + "4;x=y\r\nwiki\r\nA\r\n0123456789\r\n0\r\nTrailer: 1\r\n\r\n"
        let responses = try await exchange([sized, chunked, "HTTP/1.1 200 OK\r\n\r\nall of it"]).map { try $0.get() }
        #expect(responses.map(\.status) == [202, 200, 200])
        #expect(responses.map { String(buffer: $0.body) } == ["hello", "wiki0123456789", "all of it"])
        #expect(responses.map(\.retryAfterSeconds) == [7, nil, nil])
    }

    @Test(
        "What is no answer is refused",
        arguments: [
            "SSH-2.0-OpenSSH_9.2\r\n\r\n", "HTTP/1.1 OK\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: five\r\n\r\n",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n",
            "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhello",
        ])
    func malformed(_ answer: String) async throws {
        let exchange = try #require(try await exchange([answer]).first)
        #expect(throws: HTTPSError.self) { try exchange.get() }
    }

    @Test("A server that says nothing is left in time")
    func silence() async throws {
        let exchange = try #require(try await exchange([""], timeout: .milliseconds(50)).first)
        guard case .failure(.timeout) = exchange else {
            Issue.record("\(exchange)")
            return
        }
    }

    @Test("An answer whose body is not needed counts without its end")
    func partialBody() async throws {
        let answer = "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhello"
        let exchange = try #require(try await exchange([answer], needsBody: false).first)
        #expect(try exchange.get().status == 200)
    }

    @Test("A problem document is shown with its faults")
    func problem() {
        let response = HTTPSResponse(
            body: ByteBuffer(
                string: """
                    {"title":"Fields are invalid","detail":"nothing was taken","errors":[{"line":3,"field":"amount","detail":"is negative"}]}
                    """))
        #expect(response.problem == "Fields are invalid: nothing was taken [line 3, amount: is negative]")
        let single = #"{"title":"Invalid","detail":"id is odd","errors":[{"field":"id","detail":"is odd"}]}"#
        #expect(HTTPSResponse(body: ByteBuffer(string: single)).problem == "Invalid: id is odd")
    }
}

@Suite("Addresses of nodes")
struct HTTPSEndpointTests {
    @Test("Host and port are taken apart, and put together again")
    func valid() {
        #expect(HTTPSEndpoint("https://127.0.0.1:8441/")?.authority == "127.0.0.1:8441")
        #expect(HTTPSEndpoint("https://node-1")?.port == 443)
        #expect(HTTPSEndpoint("https://node-1")?.authority == "node-1")
        #expect(HTTPSEndpoint("https://[::1]:8441")?.authority == "[::1]:8441")
    }

    @Test(
        "Anything else is no address",
        arguments: ["http://a:1", "https://", "https://a:0", "https://a:b", "https://a/path", "https://u@a", "a:1"])
    func invalid(_ text: String) {
        #expect(HTTPSEndpoint(text) == nil)
    }
}
