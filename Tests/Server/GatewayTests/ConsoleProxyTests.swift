import ClientCommands
import Coordinator
import Deliveries
import HTTPSClient
import Logging
import Security
import SocketFixture
import Synchronization
import Testing

@Suite("The console on this machine uses any live node", .serialized)
struct ConsoleProxyTests {
    /// Runs `body` with the port of a proxy in front of these nodes.
    private static func run(
        _ nodes: [HTTPSEndpoint], _ body: (_ port: Int) async throws -> Void
    ) async throws {
        let material = try await TestMaterial.shared()
        let proxy = ConsoleProxy(
            client: try HTTPSClient(authorityPath: material.certificatePath), nodes: nodes,
            token: try await material.token([.operator]))
        let (ports, listening) = AsyncStream.makeStream(of: Int.self)
        let running = Task { try await proxy.run(port: 0) { listening.yield($0) } }
        defer { running.cancel() }
        var iterator = ports.makeAsyncIterator()
        try await body(try #require(await iterator.next()))
    }

    private static func request(
        _ method: String, _ port: Int, _ path: String, _ headers: [String] = [], body: [UInt8] = []
    ) async throws -> TestResponse {
        var arguments = ["curl", "-sS", "-i", "--max-time", "30", "-X", method, "-H", "Expect:"]
        for header in headers { arguments += ["-H", header] }
        if !body.isEmpty { arguments += ["--data-binary", "@-"] }
        let result = try await runProgram(arguments + ["http://localhost:\(port)\(path)"], input: body)
        try #require(result.status == 0, "curl failed: \(result.errors)")
        return try TestResponse(result.output)
    }

    private static func post(_ port: Int, _ headers: [String] = []) async throws -> TestResponse {
        try await request(
            "POST", port, "/transactions", ["Content-Type: application/json", "Redoubt-Console: 1"] + headers,
            body: Array(TestGateway.document().utf8))
    }

    private static func node(_ gateway: TestGateway) -> HTTPSEndpoint {
        HTTPSEndpoint(host: "127.0.0.1", port: gateway.port)
    }

    @Test("Requests and answers pass as they are, with the proxy's token")
    func passing() async throws {
        try await TestGateway.run { gateway in
            try await Self.run([Self.node(gateway)]) { port in
                let session = try await Self.request("GET", port, "/console/session", ["Cookie: redoubt=x"])
                #expect(session.text == #"{"local":true,"roles":["operator"],"subject":"tester"}"#)
                let page = try await Self.request("GET", port, "/console/")
                #expect(page.status == 200)
                let tag = try #require(page.headers["etag"])
                #expect(try await Self.request("GET", port, "/console/", ["If-None-Match: \(tag)"]).status == 304)
                #expect(try await Self.post(port).status == 202)
                #expect(gateway.backend.submissions.count == 1)
                let large = try await Self.request(
                    "POST", port, "/labels", ["Redoubt-Console: 1"], body: [UInt8](repeating: 0x20, count: 9 << 20))
                #expect(large.status == 413)
            }
        }
    }

    @Test("A node that is away or can't serve is passed over, for changes too")
    func passedOver() async throws {
        let away = HTTPSEndpoint(host: "127.0.0.1", port: try LoopbackSocket.unusedPort())
        try await TestGateway.run { sick in
            let failure = BackendError.unavailable(reason: "PostgreSQL is away", retryAfterSeconds: 2)
            sick.backend.state.withLock { $0.failure = failure }
            try await TestGateway.run { gateway in
                try await Self.run([away, Self.node(sick), Self.node(gateway)]) { port in
                    let (change, read) = (try await Self.post(port), try await Self.request("GET", port, "/lists"))
                    #expect((change.status, read.status) == (202, 200))
                    #expect(gateway.backend.submissions.count == 1)
                }
            }
            // If no node can, the answer of one that was reached passes.
            try await Self.run([Self.node(sick), away]) { port in
                let response = try await Self.post(port)
                #expect(response.status == 503)
                #expect(try response.problem("unavailable")["detail"] as? String == "PostgreSQL is away")
            }
        }
        try await Self.run([away]) { port in
            let response = try await Self.request("GET", port, "/lists")
            #expect(response.status == 503)
            let detail = try response.problem("unavailable")["detail"] as? String
            #expect(detail?.contains("nobody listens on this port") == true)
        }
    }

    @Test("A page may choose the node that answers")
    func chosenNode() async throws {
        try await TestGateway.run { first in
            try await TestGateway.run { second in
                try await Self.run([Self.node(first), Self.node(second)]) { port in
                    #expect(try await Self.post(port, ["Redoubt-Node: \(Self.node(second))"]).status == 202)
                    #expect((first.backend.submissions.count, second.backend.submissions.count) == (0, 1))
                    // The others stay with the node that they had.
                    #expect(try await Self.post(port).status == 202)
                    #expect(first.backend.submissions.count == 1)
                    let unknown = try await Self.request("GET", port, "/lists", ["Redoubt-Node: https://127.0.0.1:1"])
                    #expect(unknown.status == 404)
                }
            }
        }
    }

    @Test("When a node dies with a request, only what is safe to repeat goes to the next")
    func death() async throws {
        let socket = try LoopbackSocket.listening()
        let dying = HTTPSEndpoint(host: "127.0.0.1", port: socket.port, isEncrypted: false)
        try await TestGateway.run { gateway in
            for (key, status, submissions) in [(nil, 200, 0), ("", 504, 0), ("k", 202, 1)] as [(String?, Int, Int)] {
                let death = Task {
                    try await onThread {
                        let node = try socket.accepted()
                        _ = try node.read(10)
                        node.end()
                    }
                }
                try await Self.run([dying, Self.node(gateway)]) { port in
                    let response =
                        if let key {
                            try await Self.post(port, key.isEmpty ? [] : ["Idempotency-Key: \(key)"])
                        } else {
                            try await Self.request("GET", port, "/lists")
                        }
                    #expect(response.status == status)
                    if status == 504 { _ = try response.problem("outcome-unknown") }
                }
                try await death.value
                #expect(gateway.backend.submissions.count == submissions)
            }
        }
    }

    @Test("Pieces of a live stream pass as they come")
    func liveStream() async throws {
        let source = MemoryAlertSource()
        let stream = AlertStream(source: source, logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        let streaming = Task { await stream.run() }
        defer { streaming.cancel() }
        try await TestGateway.run { gateway in
            gateway.backend.state.withLock { $0.alertStream = stream }
            try await Self.run([Self.node(gateway)]) { port in
                let client = try await EventStreamClient(
                    gateway, "/alerts/stream", origin: "http://localhost:\(port)")
                try await client.hears("id: 0.0\n\n")
                source.publish(7, #"{"n":7}"#)
                try await client.hears(#"data: {"n":7}"#)
                source.publish(9, #"{"n":9}"#)
                try await client.hears(#"data: {"n":9}"#)
            }
        }
    }

    @Test("Pages of other origins get nothing")
    func strangers() async throws {
        try await TestGateway.run { gateway in
            try await Self.run([Self.node(gateway)]) { port in
                for headers in [
                    ["Host: redoubt.example"], ["Host: localhost.example:\(port)"], ["Origin: http://example.com"],
                    ["Origin: null"], ["Origin: http://localhost:\(port + 1)"],
                ] {
                    let response = try await Self.post(port, headers)
                    #expect(response.status == 403, "\(headers)")
                    _ = try response.problem("foreign-request")
                }
                #expect(try await Self.request("POST", port, "/transactions").status == 403)
                #expect(gateway.backend.submissions.isEmpty)
                for headers in [["Origin: http://localhost:\(port)"], ["Host: 127.0.0.1:\(port)"], ["Host: [::1]"]] {
                    #expect(try await Self.post(port, headers).status == 202, "\(headers)")
                }
            }
        }
    }
}
