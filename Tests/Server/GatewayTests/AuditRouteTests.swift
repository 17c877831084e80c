import API
import Coordinator
import Gateway
import HTTPSClient
import Ledger
import LedgerStore
import Logging
import NIOCore
import NodeFixture
import Security
import Services
import Synchronization
import Testing

/// Replaces the leader for the audit records of a `MemoryBackend`.
final class MemoryAudit: Sendable {
    /// The blind index that a `SoloNode` has.
    static let blindIndex = BlindIndex(key: SealingKey(bytes: [UInt8](repeating: 7, count: 32)))

    let committed = Mutex<[AuditRecord]>([])

    func makeRecorder() -> AuditRecorder {
        var options = AuditRecorder.Options(node: 1)
        options.gathering = .seconds(3_600)
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        return AuditRecorder(options, blindIndex: Self.blindIndex, logger: logger) { [self] batch in
            committed.withLock { $0 += batch.records }
            return true
        }
    }
}

extension MemoryBackend {
    /// Those since the last call.
    func newRecords(withLogins: Bool = false) async -> [AuditRecord] {
        await recorder.flush()
        return auditLog.committed.withLock { exchange(&$0, with: []) }.filter { withLogins || $0.kind != .login }
    }
}

@Suite("Requests leave audit records", .serialized)
struct AuditRouteTests {
    private static func key(_ user: String) -> UInt64 { MemoryAudit.blindIndex.index(user, in: .user) }

    @Test("Every route does, but payments, outcomes, those without a token, and the listed impersonal ones")
    func everyRoute() async throws {
        #expect(Set(Gateway.impersonalRoutes).subtracting(Gateway.routes).isEmpty)
        try await TestGateway.run(on: .own) { gateway in
            for route in Gateway.routes {
                let parts = route.split(separator: " ").map(String.init)
                let isOpen = ["/health", "/openapi", "/console"].contains { parts[1].hasPrefix($0) }
                let isPayment = RoleTests.ingest.contains(route)
                let isImpersonal = parts[0] == "GET" && isOpen || Gateway.impersonalRoutes.contains(route)
                let response = try await gateway.request(parts[0], parts[1].replacing(/\{\w+\}/, with: "1"))
                let records = await gateway.backend.newRecords()
                let kinds: [AuditRecord.Kind] = isPayment || isImpersonal ? [] : parts[0] == "GET" ? [.read] : [.change]
                #expect(records.map(\.kind) == kinds, "\(route)")
                guard let record = records.first else { continue }
                #expect(record.action == route && record.subject == "tester" && record.client == "127.0.0.1")
                #expect(Int(record.status) == response.status, "\(route)")
                if route.contains(" /users/") {
                    #expect(record.customers.contains(Self.key("1")) && record.detail != "id=1")
                }
            }
        }
    }

    @Test("The console's checks of rules leave no record")
    func typing() async throws {
        try await TestGateway.run { gateway in
            let headers = ["Redoubt-Console: 1", "Content-Type: application/yaml"]
            _ = try await gateway.request("POST", "/rules/validate", headers: headers, body: Array("rul".utf8))
            #expect(await gateway.backend.newRecords().isEmpty)
        }
    }

    @Test("A look names the customers that it shows or asks for, and never in plain text")
    func customers() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let user = "customer-7"
            try await gateway.alertOnLargePayments()
            try await gateway.send("PUT", "/lists/blocked", #"{"kind":"user"}"#)
            let id = try await gateway.pay(["user_id": user, "amount": "200"])
            _ = await gateway.backend.newRecords()
            let requests = [
                ("GET", "/transactions", user), ("GET", "/transactions/\(id)", user), ("GET", "/alerts", user),
                ("GET", "/alerts/\(id)", user), ("POST", "/alerts/next", user),
                ("GET", "/links?user_id=zo%C3%AB", "zoë"), ("GET", "/transactions?merchant_id=zo%C3%AB", "zoë"),
                ("GET", "/users/zo%C3%AB/profile", "zoë"), ("GET", "/lists?contains=zo%C3%AB", "zoë"),
                ("PUT", "/lists/blocked/entries/zo%C3%AB", "zoë"),
            ]
            for (method, target, customer) in requests {
                _ = try await gateway.request(method, target)
                let records = await gateway.backend.newRecords()
                #expect(records.map(\.customers) == [[Self.key(customer)]], "\(target)")
                #expect(!"\(records)".contains("zo"), "\(target)")
            }
            _ = try await gateway.request("GET", "/transactions/zoe")
            #expect(await gateway.backend.newRecords().map(\.detail) == [""])
        }
    }

    @Test("A change is answered after its record is committed")
    func change() async throws {
        try await TestGateway.run { gateway in
            _ = try await gateway.request("DELETE", "/lists/blocked")
            let details = gateway.backend.auditLog.committed.withLock { $0.filter { $0.kind == .change }.map(\.detail) }
            #expect(details == ["name=blocked delete the list blocked"])
        }
    }

    @Test("A token without the role can't fill the log")
    func forbidden() async throws {
        try await TestGateway.run { gateway in
            let token = try await gateway.material.token([.ingest])
            let client = try HTTPSClient(authorityPath: gateway.material.certificatePath)
            for _ in 0..<130 {
                _ = try await client.request(
                    HTTPSRequest("DELETE", "/lists/a", token: token),
                    to: HTTPSEndpoint(host: "127.0.0.1", port: gateway.port),
                    timeout: .seconds(30))
            }
            let records = await gateway.backend.newRecords()
            #expect(records.count { $0.kind == .change } == 100 && records.count { $0.kind == .refusal } == 1)
        }
    }

    @Test("A token logs in once, what its role forbids is recorded, and bad tokens are counted")
    func tokens() async throws {
        try await TestGateway.run { gateway in
            let token = try await gateway.material.token([.ingest])
            for _ in 0..<3 { _ = try await gateway.post(TestGateway.document(), token: .text(token)) }
            _ = try await gateway.request("DELETE", "/lists/blocked", token: .text(token))
            _ = try await gateway.request("GET", "/transactions?user_id=ada", token: .text(token))
            let records = await gateway.backend.newRecords(withLogins: true)
            #expect(
                records.map { "\($0.kind) \($0.subject) \($0.status)" } == [
                    "login tester 0", "change tester 403", "read tester 403",
                ])
            #expect(
                records.first?.detail.hasSuffix(" roles=ingest") == true && records.last?.customers == [Self.key("ada")]
            )

            let headers = ["Redoubt-Console: 1", "Content-Type: application/json"]
            for token in [token, "wrong"] {
                _ = try await gateway.request(
                    "POST", "/console/session", headers: headers, body: Array(#"{"token":"\#(token)"}"#.utf8),
                    token: .none)
            }
            for _ in 0..<4 { _ = try await gateway.request("DELETE", "/lists/blocked", token: .text("wrong")) }
            await gateway.backend.recorder.close()
            let later = await gateway.backend.newRecords(withLogins: true).map { "\($0.kind) \($0.status) \($0.count)" }
            #expect(later == ["login 0 1", "refusal 401 1", "refusal 401 1", "refusal 401 3"])
        }
    }

    @Test("They are searched, as JSON or as lines")
    func search() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let records: [(AuditRecord.Kind, subject: String, user: String)] = [
                (.read, "eve", "ada"), (.read, "eve", "bo"), (.read, "max", "ada"), (.change, "eve", "ada"),
            ]
            let recorder = gateway.node.coordinator.audit.makeRecorder(
                path: gateway.node.directory + "/audit", recordsReads: true)
            for (second, (kind, subject, user)) in zip(1..., records) {
                var record = AuditRecord(
                    kind, timeMicroseconds: Int64(second) * 1_000_000, subject: subject, client: "")
                record.customers = [Self.key(user)]
                recorder.add(record)
            }
            await recorder.close()
            func numbers(_ query: String) async throws -> [Int?] {
                try await gateway.get("/audit?" + query).objects("records").map { $0["number"] as? Int }
            }
            for (query, expected) in [
                ("", [4, 3, 2, 1]), ("user_id=bo", [2]), ("subject=max", [3]), ("kind=change", [4]),
                ("sort=oldest&limit=2", [1, 2]), ("from=1970-01-01T00:00:03Z", [4, 3]),
            ] {
                #expect(try await numbers(query) == expected, "\(query)")
            }
            let lines = try await gateway.request("GET", "/audit?format=ndjson&limit=3")
            #expect(lines.body.count { $0 == 10 } == 3)
            #expect(try await numbers("cursor=" + #require(lines.headers["redoubt-next-cursor"])) == [1])
            for wrong in ["kind=look", "sort=up", "cursor=x", "format=csv", "ip=here", "limit=0"] {
                #expect(try await gateway.request("GET", "/audit?" + wrong).status == 422)
            }
        }
    }
}
