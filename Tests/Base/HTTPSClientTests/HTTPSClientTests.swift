import HTTPSClient
import NIOCore
import SocketFixture
import Testing

@Suite("Requests over a connection", .timeLimit(.minutes(5)))
struct HTTPSClientTests {
    private let client = HTTPSClient()
    private let server: LoopbackSocket

    private var endpoint: HTTPSEndpoint { HTTPSEndpoint(host: "127.0.0.1", port: server.port, isEncrypted: false) }

    init() throws { server = try .listening() }

    /// Sends requests over one connection to a server that gives these answers, one to each, and then closes.
    private func exchange(
        _ answers: [String], timeout: TimeAmount = .seconds(30), needsBody: Bool = true
    ) async throws -> [Result<HTTPSResponse, HTTPSError>] {
        let serving = serve { [server] in
            let socket = try server.accepted()
            for answer in answers {
                _ = try socket.readHead()
                // The client may close before it has all of an answer.
                try? socket.write(Array(answer.utf8), pieces: [1, 7, 30])
            }
            if answers.last?.isEmpty == true { _ = socket.ends() }
        }
        var exchanges: [Result<HTTPSResponse, HTTPSError>] = []
        for _ in answers {
            do {
                let request = HTTPSRequest("GET", "/", token: nil)
                exchanges.append(
                    .success(
                        try await client.request(
                            request, to: endpoint, timeout: timeout, over: .kept, needsBody: needsBody)))
            } catch {
                exchanges.append(.failure(error))
            }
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
        let exchange = try #require(try await exchange([""], timeout: .milliseconds(500)).first)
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

    @Test("A request is not repeated when its kept connection ends without an answer")
    func once() async throws {
        let serving = serve { [server] in
            do {
                let kept = try server.accepted()
                _ = try kept.readHead()
                try kept.write(Array("HTTP/1.1 204 No Content\r\n\r\n".utf8))
                _ = try kept.readHead()
            }
            return try server.accepted().readToEnd()
        }
        let request = HTTPSRequest("POST", "/pay", token: nil)
        _ = try await client.request(request, to: endpoint, timeout: .seconds(30), over: .kept)
        let error = await #expect(throws: HTTPSError.self) {
            try await client.request(request, to: endpoint, timeout: .seconds(30), over: .kept)
        }
        #expect(error?.mayBeSent == true)
        #expect(try await serving.value == [])
    }

    @Test("A request goes out as it was given, and to the address that was given")
    func head() async throws {
        let serving = serve { [server] in
            let socket = try server.accepted()
            defer { try? socket.write(Array("HTTP/1.1 204 No Content\r\n\r\n".utf8)) }
            return try socket.readHead()
        }
        var connection = HTTPSClient.Connection.own
        connection.address = "127.0.0.1"
        _ = try await client.request(
            HTTPSRequest("PUT", "/a/../b%20?c", token: nil, fields: ["empty": ""]),
            to: HTTPSEndpoint(host: "shop.example", port: server.port, isEncrypted: false), timeout: .seconds(30),
            over: connection)
        let head =
            "PUT /a/../b%20?c HTTP/1.1\r\nHost: shop.example:\(server.port)\r\nempty:\r\nContent-Length: 0\r\n\r\n"
        #expect(try await serving.value == head)
    }

    @Test(
        "A line end in a header, and a path that could name a host, are not sent",
        arguments: [HTTPSRequest("GET", "/", token: "a\r\nb: c"), HTTPSRequest("GET", "@localhost/", token: nil)])
    func invalid(_ request: HTTPSRequest) async {
        let error = await #expect(throws: HTTPSError.self) {
            try await client.request(request, to: endpoint, timeout: .seconds(5))
        }
        #expect(error?.mayBeSent == false)
    }

    @Test("A forwarded answer reaches a slow reader whole, with its chunks")
    func forwarding() async throws {
        let chunk = "10000\r\n" + String(repeating: "x", count: 0x10000) + "\r\n"
        let answer =
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + String(repeating: chunk, count: 40) + "0\r\n\r\n"
        let serving = serve { [server] in
            let socket = try server.accepted()
            _ = try socket.readHead()
            try socket.write(Array(answer.utf8))
        }
        var received: [UInt8] = []
        try await client.forward(
            HTTPSRequest("GET", "/", token: nil), body: ByteBuffer(), to: endpoint, silence: .seconds(30)
        ) {
            #expect($0.readableBytes < 256 << 10)
            received += $0.readableBytesView
            try await Task.sleep(for: .milliseconds(2))
        }
        try await serving.value
        #expect(received.elementsEqual(answer.utf8))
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

extension LoopbackSocket {
    fileprivate func readHead() throws -> String {
        var head: [UInt8] = []
        while !head.suffix(4).elementsEqual("\r\n\r\n".utf8) { head += try read(1) }
        return String(decoding: head, as: UTF8.self)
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
