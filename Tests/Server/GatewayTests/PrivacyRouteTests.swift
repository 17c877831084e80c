import API
import Coordinator
import Foundation
import Gateway
import Ledger
import LedgerStore
import Security
import Services
import Synchronization
import Testing

/// Remembers what it was asked for, in words.
final class MemoryPrivacy: PrivacyBackend, KeyBackend {
    let calls = Mutex<[String]>([])
    let retention = Mutex(RetentionAnswer(days: nil, fraudDays: nil, legitimateDays: nil))
    private let receipt = ErasureReceipt(
        number: 1, requestedBy: "", requestedAt: "", payments: 2, waitingForNodes: [3], waitingForBackup: false)

    @discardableResult
    private func note(_ call: String) -> SettingReceipt {
        calls.withLock { $0.append(call) }
        return SettingReceipt(changed: true, logIndex: 1)
    }

    private func words(_ policy: RetentionPolicy?) -> String {
        policy.map { "\($0.days) \($0.fraudDays) \($0.legitimateDays)" } ?? "all"
    }

    func status() -> KeyStatus {
        KeyStatus(activeKey: "", indexKey: "", neededKeys: [], resealing: nil, nodes: [], backupDue: false)
    }
    func activate(_ key: KeyID, author: Author) -> SettingReceipt { note("activate \(key)") }
    func retentionPolicy() -> RetentionAnswer { retention.withLock { $0 } }
    func setRetention(_ policy: RetentionPolicy?, author: Author) -> SettingReceipt { note("keep \(words(policy))") }
    func holds() -> HoldCollection { HoldCollection(holds: []) }
    func erasure(_ number: UInt64) -> ErasureReceipt { receipt }

    func countExpired(by policy: RetentionPolicy, after cursor: TransactionCursor?) -> RetentionCounts {
        note("count \(words(policy))")
        return RetentionCounts()
    }

    func hold(_ userID: String, reason: String?, author: Author) -> SettingReceipt {
        note("hold \(userID): \(reason ?? "no")")
    }

    func erase(_ userID: String, author: Author, streamEnds: () async throws -> [StreamEnd]) -> ErasureReceipt {
        note("erase \(userID)")
        return receipt
    }

    func export(_ userID: String, after cursor: UserExport.Cursor?) -> UserExport {
        note("export \(userID) \(cursor?.description ?? "")")
        return UserExport()
    }
}

@Suite("Keys, retention and erasure over HTTPS", .serialized)
struct PrivacyRouteTests {
    /// - Parameter line: method, path and body.
    private func send(_ line: String, _ check: (_ status: Int, _ text: String, _ calls: [String]) -> Void) async throws
    {
        let parts = line.split(separator: " ", maxSplits: 2).map(String.init)
        try await TestGateway.run { gateway in
            let answer = try await gateway.request(
                parts[0], parts[1], headers: ["Content-Type: application/json"],
                body: parts.count > 2 ? Array(parts[2].utf8) : [])
            check(answer.status, answer.text, gateway.backend.memoryPrivacy.calls.withLock { $0 })
        }
    }

    @Test(
        "A change of retention keeps what it does not name",
        arguments: [
            (#"{"days":365}"#, "365 1825 365"), (#"{"days":2000}"#, "2000 2000 2000"),
            (#"{"fraud_days":500}"#, "400 500 400"), (#"{"legitimate_days":700}"#, "400 1825 700"),
        ])
    func retention(body: String, periods: String) async throws {
        try await TestGateway.run { gateway in
            let lifecycle = gateway.backend.memoryPrivacy
            lifecycle.retention.withLock { $0 = RetentionAnswer(days: 400, fraudDays: 1_825, legitimateDays: 400) }
            _ = try await gateway.administer("POST", "/retention/dry-run", body)
            _ = try await gateway.administer("PUT", "/retention", body)
            #expect(lifecycle.calls.withLock { $0 } == ["count \(periods)", "keep \(periods)"])
        }
    }

    @Test(
        "Requests reach the node as they were meant",
        arguments: [
            ("POST /keys/0123ABcd/activate", 200, "activate 0123abcd"),
            (#"PUT /retention {"days": 30, "fraud_days": 90}"#, 200, "keep 30 90 30"),
            ("DELETE /retention", 200, "keep all"),
            (#"POST /retention/dry-run {"days": 1, "legitimate_days": null}"#, 200, "count 1 1 1"),
            (#"PUT /users/a%2Fb/hold {"reason": "case 1"}"#, 200, "hold a/b: case 1"),
            ("DELETE /users/ada/hold", 200, "hold ada: no"), ("POST /users/zo%C3%AB/erasure", 202, "erase zoë"),
            ("GET /users/ada/export?cursor=17.3", 200, "export ada 17.3"),
        ])
    func taken(line: String, status: Int, call: String) async throws {
        try await send(line) { found, _, calls in #expect(found == status && calls == [call]) }
    }

    @Test(
        "Others are refused with their cause, and change nothing",
        arguments: [
            ("POST /keys/+123abcd/activate", 404, "8 hexadecimal digits"), ("PUT /retention {}", 422, "is required"),
            (#"PUT /retention {"days": 0}"#, 422, "from 1 to 36500"),
            (#"PUT /retention {"days": 30, "fraud_days": 29}"#, 422, "from 30 to 36500"),
            (#"PUT /retention {"days": 30, "dry_run": true}"#, 422, "is not a field here"),
            (#"PUT /retention?dry_run=true {"days": 30}"#, 422, "is not a parameter here"),
            (#"PUT /users/ada/hold {"reason": ""}"#, 422, "1 to 256 characters"),
            ("GET /users/ada/export?cursor=x", 422, "next_cursor"), ("GET /erasures/first", 404, "has a number"),
        ])
    func refused(line: String, status: Int, cause: String) async throws {
        try await send(line) { found, text, calls in #expect(found == status && text.contains(cause) && calls.isEmpty) }
    }
}
