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
    /// A proxy that runs.
    private struct Console {
        let port: Int
        /// The path and the query of the printed link.
        let target: String
        /// The browser's; nil for a program that knows only the port.
        var cookie: String?
    }

    /// Runs `body` with a proxy in front of these nodes, after a browser has opened its link.
    private static func run(
        _ nodes: [HTTPSEndpoint], _ body: (Console) async throws -> Void
    ) async throws {
        let material = try await TestMaterial.shared()
        let proxy = ConsoleProxy(
            client: try HTTPSClient(authorityPath: material.certificatePath), nodes: nodes,
            token: try await material.token([.operator]))
        let (secrets, listening) = AsyncStream.makeStream(of: ConsoleSecret.self)
        let running = Task { try await proxy.run(port: 0) { listening.yield($0) } }
        defer { running.cancel() }
        var iterator = secrets.makeAsyncIterator()
        let secret = try #require(await iterator.next())
        var console = Console(
            port: secret.port, target: String(secret.link.trimmingPrefix("http://localhost:\(secret.port)")))
        let opened = try await request("GET", console, console.target)
        console.cookie = String(try #require(opened.headers["set-cookie"]).prefix { $0 != ";" })
        try await body(console)
    }

    private static func request(
        _ method: String, _ console: Console, _ path: String, _ headers: [String] = [], body: [UInt8] = []
    ) async throws -> TestResponse {
        var arguments = ["curl", "-sS", "-i", "--max-time", "30", "-X", method, "-H", "Expect:"]
        for header in headers { arguments += ["-H", header] }
        if let cookie = console.cookie { arguments += ["-H", "Cookie: theme=dark; \(cookie)"] }
        if !body.isEmpty { arguments += ["--data-binary", "@-"] }
        let result = try await runProgram(arguments + ["http://localhost:\(console.port)\(path)"], input: body)
        try #require(result.status == 0, "curl failed: \(result.errors)")
        return try TestResponse(result.output)
    }

    private static func post(_ console: Console, _ headers: [String] = []) async throws -> TestResponse {
        try await request(
            "POST", console, "/transactions", ["Content-Type: application/json", "Redoubt-Console: 1"] + headers,
            body: Array(TestGateway.document().utf8))
    }

    private static func node(_ gateway: TestGateway) -> HTTPSEndpoint {
        HTTPSEndpoint(host: "127.0.0.1", port: gateway.port)
    }

    @Test("Requests and answers pass as they are, with the proxy's token")
    func passing() async throws {
        try await TestGateway.run { gateway in
            try await Self.run([Self.node(gateway)]) { console in
                let session = try await Self.request("GET", console, "/console/session", ["Cookie: redoubt=x"])
                #expect(session.text == #"{"local":true,"roles":["operator"],"subject":"tester"}"#)
                let page = try await Self.request("GET", console, "/console/")
                #expect(page.status == 200)
                let tag = try #require(page.headers["etag"])
                #expect(try await Self.request("GET", console, "/console/", ["If-None-Match: \(tag)"]).status == 304)
                #expect(try await Self.post(console).status == 202)
                #expect(gateway.backend.submissions.count == 1)
                let large = try await Self.request(
                    "POST", console, "/labels", ["Redoubt-Console: 1"], body: [UInt8](repeating: 0x20, count: 9 << 20))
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
                try await Self.run([away, Self.node(sick), Self.node(gateway)]) { console in
                    let change = try await Self.post(console)
                    let read = try await Self.request("GET", console, "/lists")
                    #expect((change.status, read.status) == (202, 200))
                    #expect(gateway.backend.submissions.count == 1)
                }
            }
            // If no node can, the answer of one that was reached passes.
            try await Self.run([Self.node(sick), away]) { console in
                let response = try await Self.post(console)
                #expect(response.status == 503)
                #expect(try response.problem("unavailable")["detail"] as? String == "PostgreSQL is away")
            }
        }
        try await Self.run([away]) { console in
            let response = try await Self.request("GET", console, "/lists")
            #expect(response.status == 503)
            let detail = try response.problem("unavailable")["detail"] as? String
            #expect(detail?.contains("nobody listens on this port") == true)
        }
    }

    @Test("A page may choose the node that answers")
    func chosenNode() async throws {
        try await TestGateway.run { first in
            try await TestGateway.run { second in
                try await Self.run([Self.node(first), Self.node(second)]) { console in
                    #expect(try await Self.post(console, ["Redoubt-Node: \(Self.node(second))"]).status == 202)
                    #expect((first.backend.submissions.count, second.backend.submissions.count) == (0, 1))
                    // The others stay with the node that they had.
                    #expect(try await Self.post(console).status == 202)
                    #expect(first.backend.submissions.count == 1)
                    let unknown = try await Self.request(
                        "GET", console, "/lists", ["Redoubt-Node: https://127.0.0.1:1"])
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
                try await Self.run([dying, Self.node(gateway)]) { console in
                    let response =
                        if let key {
                            try await Self.post(console, key.isEmpty ? [] : ["Idempotency-Key: \(key)"])
                        } else {
                            try await Self.request("GET", console, "/lists")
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
            try await Self.run([Self.node(gateway)]) { console in
                let client = try await EventStreamClient(
                    gateway, "/alerts/stream", credential: "Cookie: \(console.cookie ?? "")",
                    origin: "http://localhost:\(console.port)")
                try await client.hears("id: 0.0\n\n")
                source.publish(7, #"{"n":7}"#)
                try await client.hears(#"data: {"n":7}"#)
                source.publish(9, #"{"n":9}"#)
                try await client.hears(#"data: {"n":9}"#)
            }
        }
    }

    @Test("The link's secret becomes a cookie, and a program without it gets nothing")
    func secret() async throws {
        try await TestGateway.run { gateway in
            try await Self.run([Self.node(gateway)]) { console in
                var stranger = console
                stranger.cookie = nil
                let cookie = try #require(console.cookie)
                let opened = try await Self.request("GET", stranger, console.target)
                #expect(opened.status == 303 && opened.headers["location"] == "/console/")
                #expect(opened.headers["set-cookie"] == "\(cookie); Path=/; HttpOnly; SameSite=Strict")
                let name = "redoubt-console-\(console.port)="
                #expect(cookie.hasPrefix(name))

                for target in ["/console/", "/lists", "/console/?secret=", String(console.target.dropLast()) + "x"] {
                    let response = try await Self.request("GET", stranger, target)
                    #expect(response.status == 403 && response.headers["set-cookie"] == nil, "\(target)")
                    #expect(response.text.contains("open the whole link"))
                }
                try await Self.run([Self.node(gateway)]) { other in
                    let otherSecret = try #require(other.cookie?.split(separator: "=").last)
                    for wrong in [nil, name, String(cookie.dropLast()), cookie + "0", other.cookie, name + otherSecret]
                    {
                        stranger.cookie = wrong
                        #expect(try await Self.post(stranger).status == 403, "\(wrong ?? "no cookie")")
                    }
                }
                #expect(gateway.backend.submissions.isEmpty)
                #expect(try await Self.post(console).status == 202)
            }
        }
    }

    @Test("Pages of other origins get nothing")
    func strangers() async throws {
        try await TestGateway.run { gateway in
            try await Self.run([Self.node(gateway)]) { console in
                for headers in [
                    ["Host: redoubt.example"], ["Host: localhost.example:\(console.port)"],
                    ["Origin: http://example.com"],
                    ["Origin: null"], ["Origin: http://localhost:\(console.port + 1)"],
                ] {
                    let response = try await Self.post(console, headers)
                    #expect(response.status == 403, "\(headers)")
                    _ = try response.problem("foreign-request")
                }
                #expect(try await Self.request("POST", console, "/transactions").status == 403)
                #expect(gateway.backend.submissions.isEmpty)
                for headers in [
                    ["Origin: http://localhost:\(console.port)"], ["Host: 127.0.0.1:\(console.port)"], ["Host: [::1]"],
                ] {
                    #expect(try await Self.post(console, headers).status == 202, "\(headers)")
                }
            }
        }
    }
}
