import Foundation
import Gateway
import Security
import SocketFixture
import Synchronization
import TestSupport
import Testing

@Suite("Strangers at the port take neither its memory nor its places", .serialized)
struct StrangerTests {
    // MARK: Bodies

    /// The start of a request whose body never comes to its end.
    private func unfinished(
        _ line: String, token: String? = nil, type: String = "application/x-ndjson", length: Int = 1_000_000
    ) -> String {
        "\(line) HTTP/1.1\r\nHost: x\r\n" + (token.map { "Authorization: Bearer \($0)\r\n" } ?? "")
            + "Content-Type: \(type)\r\nContent-Length: \(length)\r\n\r\n" + String(repeating: "x", count: 1_000)
    }

    @Test("A request is refused when its head comes, and not a byte of its body is held")
    func refusedAtTheHead() async throws {
        try await TestGateway.run {
            $0.requestReadTimeoutMilliseconds = 300
        } _: { gateway in
            let ingest = try await gateway.material.token([.ingest])
            let analyst = try await gateway.material.token([.analyst])
            let requests = [
                (unfinished("POST /transactions/batch"), 401),
                (unfinished("POST /transactions/batch", token: "e30.e30.e30"), 401),
                (unfinished("POST /transactions/batch", token: analyst), 403),
                (unfinished("POST /nowhere"), 404),
                (unfinished("PUT /transactions/batch", token: ingest), 405),
                (unfinished("POST /transactions/batch", token: ingest, length: 100_000_000), 413),
                (unfinished("POST /transactions/batch", token: ingest, type: "text/html"), 415),
                (unfinished("POST /transactions/batch?now=yes", token: ingest), 422),
            ]
            for (request, status) in requests {
                let answer = try await gateway.talk(request)
                #expect(answer.hasPrefix("HTTP/1.1 \(status) "), "\(answer)")
            }
            #expect(try await gateway.metric("redoubt_http_body_bytes") == 0)
        }
    }

    @Test("The next request on the connection of a refused one is answered")
    func nextRequest() async throws {
        try await TestGateway.run { gateway in
            let refused = "POST /transactions HTTP/1.1\r\nHost: x\r\nContent-Length: 300000\r\n\r\n"
            let next = "GET /health/live HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"
            let answer = try await gateway.talk(refused + String(repeating: "x", count: 300_000) + next)
            #expect(answer.components(separatedBy: "HTTP/1.1 ").map { $0.prefix(3) } == ["", "401", "200"])
        }
    }

    @Test("Bodies of all requests share one budget, and batches leave room for single payments")
    func budget() async throws {
        try await TestGateway.run {
            $0.requestReadTimeoutMilliseconds = 5_000
            $0.maxBodyBytesInMemory = 1_000_000
        } _: { gateway in
            let token = try await gateway.material.token([.ingest])
            async let first = gateway.talk(unfinished("POST /transactions/batch", token: token))
            try await eventually { try await gateway.metric("redoubt_http_body_bytes") == 1_000_000 }
            let batch = String(repeating: TestGateway.document() + "\n", count: 1_000)
            let second = try await gateway.postBatch(batch)
            #expect(second.status == 429)
            #expect(second.headers["retry-after"] == "1")
            _ = try second.problem("overloaded")
            #expect(try await gateway.post(TestGateway.document()).status == 202)
            #expect(try await first.isEmpty)
            try await eventually { try await gateway.metric("redoubt_http_body_bytes") == 0 }
            #expect(try await gateway.postBatch(batch).status == 202)
        }
    }

    // MARK: Connections

    @Test("New connections take the places of those that have been idle for longest")
    func idleConnections() async throws {
        try await TestGateway.run {
            $0.maxConnections = 50
        } _: { gateway in
            let port = gateway.port
            let idle = try await onThread { try (0..<200).map { _ in try LoopbackSocket.connected(to: port) } }
            #expect(try await gateway.request("GET", "/health/live", token: .none).status == 200)
            #expect(try await gateway.post(TestGateway.document()).status == 202)
            #expect(try await onThread { idle[0].ends() })
            try await eventually { try await gateway.metric("redoubt_http_connections") ?? 51 <= 50 }
        }
    }

    @Test("While all connections are busy, a new one gets health checks and a 429")
    func busyConnections() async throws {
        try await TestGateway.run {
            $0.maxConnections = 1
        } _: { gateway in
            gateway.backend.state.withLock { $0.isHeld = true }
            async let first = gateway.post(TestGateway.document())
            try await gateway.waitUntilHeld()
            #expect(try await gateway.request("GET", "/health/live", token: .none).status == 200)
            #expect(try await gateway.request("GET", "/metrics", token: .roles([.viewer])).status == 200)
            #expect(try await gateway.request("GET", "/metrics", token: .none).status == 401)
            let second = try await gateway.post(TestGateway.document())
            #expect(second.status == 429)
            #expect(second.headers["connection"] == "close")
            _ = try second.problem("overloaded")
            gateway.backend.release()
            #expect(try await first.status == 202)
        }
    }

    @Test("A node that stops serves on and closes each connection after its reply")
    func stopping() async throws {
        try await TestGateway.run { gateway in
            #expect(try await gateway.post(TestGateway.document()).headers["connection"] == nil)
            gateway.backend.state.withLock { $0.isStopping = true }
            let response = try await gateway.post(TestGateway.document())
            #expect(response.status == 202)
            #expect(response.headers["connection"] == "close")
        }
    }

    // MARK: Health and metrics on a port of their own

    /// Runs `body` with the port for health checks, which speaks plain HTTP.
    private func withHealthPort(_ body: (TestGateway, Int) async throws -> Void) async throws {
        let port = try LoopbackSocket.unusedPort()
        try await TestGateway.run {
            $0.healthAddress = ("127.0.0.1", port)
        } _: { gateway in
            try await eventually { (try? LoopbackSocket.connected(to: port)) != nil }
            try await body(gateway, port)
        }
    }

    /// Sends everything before it reads anything, and reads until the server closes.
    private func exchange(_ port: Int, _ text: String, andBytes count: Int = 0) async throws
        -> String
    {
        try await onThread {
            let socket = try LoopbackSocket.connected(to: port)
            try socket.write(Array(text.utf8) + [UInt8](repeating: 0x78, count: count))
            return String(decoding: try socket.readToEnd(), as: UTF8.self)
        }
    }

    @Test("The health port answers probes and scrapes, and nothing else")
    func healthPort() async throws {
        try await withHealthPort { gateway, port in
            let token = try await gateway.material.token([.operator])
            for (path, status) in [
                ("/health/live", 200), ("/health/ready", 200), ("/health/leader", 200), ("/metrics", 200),
                ("/transactions", 404), ("/cluster", 404), ("/console/", 404), ("/console/session", 404),
            ] {
                let answer = try await exchange(
                    port,
                    "GET \(path) HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer \(token)\r\nConnection: close\r\n\r\n")
                #expect(answer.hasPrefix("HTTP/1.1 \(status) "), "\(path): \(answer.prefix(100))")
            }
        }
    }

    @Test("Only the health port gives metrics and the reason of a failed check without a token")
    func healthPortTakesNoToken() async throws {
        try await withHealthPort { gateway, port in
            gateway.backend.state.withLock { $0.health = NodeHealth(isLeader: false, reasonNotReady: "no quorum") }
            for (path, text) in [("/metrics", "redoubt_http_connections"), ("/health/ready", "no quorum")] {
                let toProbe = try await exchange(port, "GET \(path) HTTP/1.1\r\nConnection: close\r\n\r\n")
                let toStranger = try await gateway.request("GET", path, token: .none).text
                #expect(toProbe.contains(text) && !toStranger.contains(text))
            }
        }
    }

    @Test("A refused client that sends everything before it reads gets its answer")
    func refusedUpload() async throws {
        try await withHealthPort { _, port in
            let head = "POST /transactions/batch HTTP/1.1\r\nHost: x\r\nContent-Length: 20000000\r\n\r\n"
            let answer = try await exchange(port, head, andBytes: 20_000_000)
            #expect(answer.hasPrefix("HTTP/1.1 404 "))
        }
    }

    @Test(
        "A request that offers another protocol is answered, the connection closes, and what follows is dropped",
        arguments: [
            "GET /health/live HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n",
            "GET /health/live HTTP/1.1\r\nConnection: keep-alive, upgrade\r\nUpgrade: websocket\r\n",
            "GET /health/live HTTP/1.1\r\nUpgrade: TLS/1.2\r\n", "CONNECT x:443 HTTP/1.1\r\n",
        ])
    func upgrade(head: String) async throws {
        try await withHealthPort { _, port in
            let answer = try await exchange(port, head + "Host: x\r\n\r\n", andBytes: 20_000_000)
            #expect(answer.hasPrefix(head.hasPrefix("GET") ? "HTTP/1.1 200 " : "HTTP/1.1 404 "))
            #expect(answer.contains("\r\nconnection: close\r\n"))
            #expect(answer.components(separatedBy: "HTTP/1.1 ").count == 2)
        }
    }

    @Test("A header of nothing but spaces has a bound too")
    func spaces() async throws {
        try await withHealthPort { _, port in
            let answer = try await exchange(
                port, "GET /health/live HTTP/1.1\r\nHost: x\r\nA:" + String(repeating: " ", count: 1_000_000))
            #expect(answer.hasPrefix("HTTP/1.1 431 "))
        }
    }

    @Test(
        "The target may name the host, and a request of HTTP/1.1 has one Host",
        arguments: [
            ("GET http://x:80/health/live HTTP/1.1\r\nHost: x\r\n", 200),
            ("GET HTTPS://x/health/live?a=1 HTTP/1.1\r\nHost: x\r\n", 200),
            ("GET http://x HTTP/1.1\r\nHost: x\r\n", 404), ("GET /health/live HTTP/1.1\r\n", 200),
            ("GET /rules HTTP/1.1\r\n", 400),
            ("GET /health/live HTTP/1.1\r\nHost: x\r\nHost: x\r\n", 400), ("GET /health/live HTTP/1.0\r\n", 200),
        ])
    func target(head: String, status: Int) async throws {
        try await withHealthPort { _, port in
            let answer = try await exchange(port, head + "Connection: close\r\n\r\n")
            #expect(answer.hasPrefix("HTTP/1.1 \(status) "))
        }
    }

    @Test("Every reply has its date")
    func date() async throws {
        try await TestGateway.run { gateway in
            let before = Date.now
            let text = try #require(await gateway.request("GET", "/nowhere").headers["date"])
            let format = DateFormatter()
            format.locale = Locale(identifier: "en_US_POSIX")
            format.timeZone = TimeZone(identifier: "GMT")
            format.dateFormat = "EEE, dd MMM yyyy HH:mm:ss 'GMT'"
            let date = try #require(format.date(from: text))
            // The header has whole seconds.
            #expect(date > before - 2 && date < Date.now + 1)
        }
    }
}
