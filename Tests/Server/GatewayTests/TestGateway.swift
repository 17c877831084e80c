import Coordinator
import Foundation
import Gateway
import Ledger
import Logging
import NodeFixture
import Security
import ServiceLifecycle
import Services
import Testing

/// A gateway on a free port of the loopback, with a certificate and keys of its own, and curl to talk to it.
struct TestGateway {
    let node: SoloNode
    let backend: MemoryBackend
    let registry: PrometheusRegistry
    let port: Int
    let material: TestMaterial
    /// What the gateway runs in.
    let services: ServiceGroup
    private let server: Task<Void, any Error>

    /// Runs `body` against a gateway, and stops it.
    static func run(
        on choice: TestNode = .shared, shard: ClusterShard = .whole, audience: String? = nil,
        configure: (inout GatewayConfiguration) -> Void = { _ in },
        _ body: (TestGateway) async throws -> Void
    ) async throws {
        let material = try await TestMaterial.shared()
        let node = try await choice.start()
        let backend = MemoryBackend()
        let coordinator = node.coordinator
        let ledgerServices = LedgerServices(
            coordinator, entrance: PaymentEntrance(coordinator, shard: { shard }, topic: backend.intercept),
            access: node.access, backtests: BacktestService(coordinator), suggestions: SuggestionService(coordinator))
        let lastIndex = node.lastIndex
        defer {
            ledgerServices.backtests.stop()
            ledgerServices.suggestions.stop()
            if choice == .untouched { #expect(node.lastIndex == lastIndex, "a request has changed the ledger") }
            if choice == .own { node.stop() }
        }
        let registry = PrometheusRegistry()
        let keys = try await TokenKeys.load(
            hs256SecretPath: material.secretPath, es256PublicKeyPath: material.es256PublicKeyPath)
        var configuration = GatewayConfiguration(
            host: "127.0.0.1", port: 0, certificateChainPath: material.certificatePath,
            privateKeyPath: material.privateKeyPath)
        configure(&configuration)
        let (ports, listening) = AsyncStream.makeStream(of: Int.self)
        var logger = Logger(label: "gateway-test")
        logger.logLevel = .critical
        let gateway = try Gateway(
            configuration: configuration, services: ledgerServices, backend: backend,
            verifier: TokenVerifier(keys: keys, policy: TokenPolicy(issuer: TestMaterial.issuer, audience: audience)),
            registry: registry,
            logger: logger, onListening: { listening.yield($0) })
        let services = ServiceGroup(services: [gateway], logger: logger)
        let server = Task { try await services.run() }
        var iterator = ports.makeAsyncIterator()
        let port = try #require(await iterator.next())
        do {
            try await body(
                TestGateway(
                    node: node, backend: backend, registry: registry, port: port, material: material,
                    services: services,
                    server: server))
        } catch {
            backend.release()
            server.cancel()
            _ = try? await server.value
            throw error
        }
        backend.release()
        server.cancel()
        _ = try? await server.value
    }

    /// Ends the gateway at once, with the connections that are open.
    func cancel() { server.cancel() }

    /// Waits until the gateway has ended.
    func stopped() async throws { try await server.value }

    /// Sends a request and reads the response. The token is a fresh one of the operator unless given.
    func request(
        _ method: String, _ target: String, headers: [String] = [], body: [UInt8]? = nil, token: Token = .operator,
        options: [String] = []
    ) async throws -> TestResponse {
        var arguments = [
            "curl", "-sS", "-i", "--max-time", "30", "--cacert", material.certificatePath, "--globoff", "--path-as-is",
        ]
        arguments += method == "HEAD" ? ["-I"] : ["-X", method]
        for header in headers { arguments += ["-H", header] }
        switch token {
        case .operator: arguments += ["-H", "Authorization: Bearer \(try await material.token([.operator]))"]
        case .roles(let roles): arguments += ["-H", "Authorization: Bearer \(try await material.token(roles))"]
        case .text(let text): arguments += ["-H", "Authorization: Bearer \(text)"]
        case .none: break
        }
        if body != nil { arguments += ["--data-binary", "@-"] }
        arguments += options + ["https://127.0.0.1:\(port)\(target)"]
        let result = try await runProgram(arguments, input: body ?? [])
        try #require(result.status == 0, "curl failed: \(result.errors)")
        return try TestResponse(result.output)
    }

    /// Sends the text over TLS and gives all that comes back until the server closes.
    func talk(_ text: String) async throws -> String {
        let result = try await runProgram(
            ["timeout", "20", "openssl", "s_client", "-quiet", "-connect", "127.0.0.1:\(port)"], input: Array(text.utf8)
        )
        #expect(result.status != 124, "the server did not close")
        return String(decoding: result.output, as: UTF8.self)
    }

    /// The value of a metric without labels.
    func metric(_ name: String) async throws -> Int? {
        let lines = try await request("GET", "/metrics").text.split(separator: "\n")
        return lines.first { $0.hasPrefix("\(name) ") }.flatMap { Int($0.dropFirst(name.count + 1)) }
    }

    /// Posts one transaction.
    func post(
        _ document: String, headers: [String] = [], token: Token = .operator
    ) async throws -> TestResponse {
        try await request(
            "POST", "/transactions", headers: ["Content-Type: application/json"] + headers,
            body: Array(document.utf8), token: token)
    }

    /// Posts a batch.
    func postBatch(_ batch: String, headers: [String] = []) async throws -> TestResponse {
        try await request(
            "POST", "/transactions/batch", headers: ["Content-Type: application/x-ndjson"] + headers,
            body: Array(batch.utf8))
    }

    enum Token {
        case `operator`
        case roles(Set<AccessRole>)
        case text(String)
        case none
    }

    /// A sound document, with one field changed or added.
    static func document(_ changes: [String: String] = [:]) -> String {
        var fields = [
            "user_id": #""u-1001""#, "amount": #""42.50""#, "currency": #""EUR""#, "merchant": #""Bakery""#,
            "location": #""Berlin, DE""#,
        ]
        fields.merge(changes) { $1 }
        return "{" + fields.sorted { $0.key < $1.key }.map { "\"\($0.key)\":\($0.value)" }.joined(separator: ",") + "}"
    }
}

/// A response as curl wrote it.
struct TestResponse {
    let status: Int
    /// By name in small letters.
    let headers: [String: String]
    let body: [UInt8]

    init(_ bytes: [UInt8]) throws {
        var rest = bytes[...]
        var status = 0
        var headers: [String: String] = [:]
        repeat {
            let separator = Array("\r\n\r\n".utf8)
            var end = rest.startIndex
            while end + 4 <= rest.endIndex, Array(rest[end..<end + 4]) != separator { end += 1 }
            try #require(end + 4 <= rest.endIndex, "the response has no head")
            let lines = String(decoding: rest[..<end], as: UTF8.self).components(separatedBy: "\r\n")
            status = try #require(Int(lines[0].split(separator: " ")[1]))
            headers = [:]
            for line in lines.dropFirst() {
                let sides = line.split(separator: ":", maxSplits: 1)
                headers[sides[0].lowercased()] = sides[1].trimmingCharacters(in: .whitespaces)
            }
            rest = rest[(end + 4)...]
        } while status == 100
        self.status = status
        self.headers = headers
        body = Array(rest)
    }

    var text: String { String(decoding: body, as: UTF8.self) }

    func json() throws -> [String: Any] {
        try #require(try JSONSerialization.jsonObject(with: Data(body)) as? [String: Any])
    }

    /// The problem document, after checking that it is one.
    func problem(_ slug: String, sourceLocation: SourceLocation = #_sourceLocation) throws -> [String: Any] {
        #expect(headers["content-type"] == "application/problem+json", sourceLocation: sourceLocation)
        let problem = try json()
        #expect(problem["type"] as? String == "urn:redoubt:problem:\(slug)", sourceLocation: sourceLocation)
        #expect(problem["status"] as? Int == status, sourceLocation: sourceLocation)
        #expect((problem["title"] as? String)?.isEmpty == false, sourceLocation: sourceLocation)
        #expect((problem["detail"] as? String)?.isEmpty == false, sourceLocation: sourceLocation)
        return problem
    }

    /// The faults of a problem document: field (with the line before it in a batch) to detail.
    func faults(_ slug: String, sourceLocation: SourceLocation = #_sourceLocation) throws -> [String: String] {
        let errors = try problem(slug, sourceLocation: sourceLocation)["errors"] as? [[String: Any]] ?? []
        var faults: [String: String] = [:]
        for error in errors {
            let field = error["field"] as? String ?? ""
            let key = (error["line"] as? Int).map { "\($0):\(field)" } ?? field
            faults[key] = error["detail"] as? String
        }
        return faults
    }
}
