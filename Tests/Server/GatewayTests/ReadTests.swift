import API
import Coordinator
import Detection
import Foundation
import Ledger
import LedgerStore
import Raft
import Services
import Synchronization
import Testing

@Suite("Reads are answered as the API promises", .serialized)
struct ReadTests {
    private static let id = TransactionID("txn_01M81SQC8H8X8K5QQMCF2Z6QTR")!

    private static func view(
        scores: StoredScores = StoredScores(models: .none, scores: .none), label: StoredLabel? = nil
    ) throws -> TransactionView {
        let euro = try #require(Currency("EUR"))
        return TransactionView(
            id: id,
            transaction: Transaction(
                userID: "u \"1\"\n", amount: try #require(Amount(minorUnits: 4250, currency: euro)), merchant: "Café",
                location: "Berlin, DE", ip: "::1", occurredAtMicroseconds: 1_763_819_100_250_000),
            acceptedAtMicroseconds: 1_763_819_101_000_000, logIndex: 9,
            decision: ScoredDecision(decision: .block, score: 0.75, reasons: Array("[]".utf8)),
            scores: scores, label: label)
    }

    @Test(
        "Reads see what was acknowledged anywhere before, unless a client asks for this node's state",
        arguments: [
            "/rules", "/rules/history", "/lists", "/lists/blocked_devices", "/models", "/alerts/budget", "/webhooks",
            "/activity",
        ])
    func consistency(path: String) async throws {
        try await TestGateway.run { gateway in
            func consistency(_ query: String) async throws -> ReadConsistency? {
                gateway.backend.state.withLock { $0.lastConsistency = nil }
                #expect(try await gateway.request("GET", path + query, token: .operator).status == 200)
                return gateway.backend.state.withLock { $0.lastConsistency }
            }
            #expect(try await consistency("") == .linearizable)
            #expect(try await consistency("?consistency=local") == .local)
            #expect(try await gateway.request("GET", path + "?consistency=some", token: .operator).status == 422)
            // A scrape must not wait for other nodes.
            _ = try await gateway.request("GET", "/metrics", token: .none)
            #expect(gateway.backend.state.withLock { $0.lastConsistency } == .local)
        }
    }

    @Test("A stored transaction shows which engine decided, the scores of its parts, and its label")
    func detection() async throws {
        var scores = RecordScores.none
        scores.model = .init(rules: 0.5, forest: 0.25, transformer: 0.5, probability: 0.75)
        scores.shadow = .init(probability: 0.125, decision: .approve)
        let models = JudgingModels(active: ModelID(rawValue: 17), shadow: ModelID(rawValue: 18))
        let label = StoredLabel(
            verdict: .fraud, source: "chargeback", labelledAtMicroseconds: 1_763_819_100_250_000,
            logIndex: LogIndex(12))
        let views = [
            try Self.view(scores: StoredScores(models: models, scores: scores), label: label), try Self.view(),
        ]
        try await TestGateway.run { gateway in
            gateway.backend.state.withLock { $0.transactions[Self.id] = views[0] }
            let json = try await gateway.request("GET", "/transactions/\(Self.id)").json()
            #expect(json["engine"] as? String == "hybrid")
            let written = try #require(json["scores"] as? [String: Any])
            #expect(
                written.keys.sorted() == [
                    "forest", "model", "probability", "rules", "shadow", "shadow_model", "transformer",
                ])
            #expect(written["forest"] as? Double == 0.25)
            let labelled = try #require(json["label"] as? [String: Any])
            #expect(labelled["label"] as? String == "fraud")
            #expect(labelled["labelled_at"] as? String == "2025-11-22T13:45:00.250000Z")

            gateway.backend.state.withLock { $0.transactions[Self.id] = views[1] }
            let alone = try await gateway.request("GET", "/transactions/\(Self.id)").json()
            #expect(alone["engine"] as? String == "rules")
            #expect(alone["scores"] == nil)
            #expect(alone["label"] == nil)
        }
    }

    @Test("A stored transaction comes back whole")
    func oneTransaction() async throws {
        let view = try Self.view()
        try await TestGateway.run { gateway in
            gateway.backend.state.withLock { $0.transactions[Self.id] = view }
            let response = try await gateway.request("GET", "/transactions/\(Self.id)?consistency=local")
            #expect(response.status == 200)
            let json = try response.json()
            #expect(json["transaction_id"] as? String == Self.id.description)
            #expect(json["user_id"] as? String == "u \"1\"\n")
            #expect(json["amount"] as? String == "42.50")
            #expect(json["currency"] as? String == "EUR")
            #expect(json["merchant"] as? String == "Café")
            #expect(json["ip"] as? String == "::1")
            #expect(json["device_id"] == nil)
            #expect(json["occurred_at"] as? String == "2025-11-22T13:45:00.250000Z")
            #expect(json["accepted_at"] as? String == "2025-11-22T13:45:01Z")
            #expect(json["log_index"] as? Int == 9)
            #expect(json["decision"] as? String == "block")
            #expect(json["score"] as? Double == 0.75)
            #expect((json["reasons"] as? [Any])?.isEmpty == true)
            #expect(gateway.backend.state.withLock { $0.lastConsistency } == .local)
        }
    }

    @Test("A transaction that is not there is a 404, and so is what is no id")
    func noTransaction() async throws {
        try await TestGateway.run { gateway in
            for path in ["/transactions/\(Self.id)", "/transactions/7", "/nothing", "/transactions/a/b"] {
                let response = try await gateway.request("GET", path)
                #expect(response.status == 404)
                _ = try response.problem("not-found")
            }
        }
    }

    @Test("The parameters of a list reach the node, and a page its reader")
    func list() async throws {
        let view = try Self.view()
        try await TestGateway.run { gateway in
            let next = TransactionCursor(occurredAtMicroseconds: 1_763_819_100_250_000, id: Self.id)
            gateway.backend.state.withLock { $0.page = Page([view, view], next: next) }
            let response = try await gateway.request(
                "GET",
                "/transactions?user_id=u%20%C3%A9&decision=review&from=2026-01-01T00:00:00Z"
                    + "&to=2026-01-01T02:00:00+01:00&limit=2&merchant_id=m%201&merchant=Caf%C3%A9&device_id=d&ip=::1")
            #expect(response.status == 200)
            let query = try #require(gateway.backend.state.withLock { $0.lastQuery })
            #expect(query.userID == "u é")
            #expect(query.filter.decision == .review)
            #expect(query.filter.merchantID == "m 1" && query.filter.merchant == "Café")
            #expect(query.filter.deviceID == "d" && query.filter.ip == "::1")
            #expect(query.filter.fromMicroseconds == 1_767_225_600_000_000)
            #expect(query.filter.toMicroseconds == 1_767_229_200_000_000)
            #expect(query.limit == 2)
            #expect(query.after == nil)
            #expect(query.consistency == .linearizable)
            #expect((try response.json()["transactions"] as? [Any])?.count == 2)

            let cursor = try #require(try response.json()["next_cursor"] as? String)
            gateway.backend.state.withLock { $0.page = Page([], next: nil) }
            let last = try await gateway.request("GET", "/transactions?cursor=\(cursor)")
            #expect(gateway.backend.state.withLock { $0.lastQuery?.after } == next)
            #expect(gateway.backend.state.withLock { $0.lastQuery?.limit } == 100)
            #expect(try last.json()["next_cursor"] is NSNull)
        }
    }

    @Test(
        "A parameter that is wrong, unknown or repeated is a 422 that names it",
        arguments: [
            ("limit=0", "limit"), ("limit=1001", "limit"), ("limit=ten", "limit"), ("limit=", "limit"),
            ("decision=maybe", "decision"), ("from=yesterday", "from"), ("to=2026-01-01T00:00:00", "to"),
            ("from=2026-01-02T00:00:00Z&to=2026-01-01T00:00:00Z", "to"), ("cursor=abc", "cursor"),
            ("consistency=eventual", "consistency"), ("user_id=", "user_id"), ("user=u", "user"),
            ("limit=1&limit=2", "limit"), ("merchant=", "merchant"), ("merchant_id=", "merchant_id"),
            ("device_id=", "device_id"), ("ip=10.0.0", "ip"), ("ip=%3A%3A1%00", "ip"),
            ("contains=+", "contains"), ("rule=a%00", "rule"), ("label=bad", "label"), ("kind=gift", "kind"),
            ("country=Atlantis", "country"), ("field=", "field"), ("min_amount=2&max_amount=1", "max_amount"),
        ])
    func badParameters(query: String, field: String) async throws {
        try await TestGateway.run { gateway in
            let response = try await gateway.request("GET", "/transactions?\(query)")
            #expect(response.status == 422)
            #expect(try response.faults("invalid-request").keys.sorted() == [field])
        }
    }

    @Test("The state of the cluster has names in snake case")
    func cluster() async throws {
        try await TestGateway.run { gateway in
            let json = try await gateway.request("GET", "/cluster").json()
            #expect(json["cluster_id"] as? String == "test")
            #expect(json["leader"] as? Int == 2)
            #expect(json["applied_index"] as? Int == 7)
            #expect((json["postgres"] as? [String: Any])?["state"] as? String == "connected")
            let members = try #require(json["members"] as? [[String: Any]])
            #expect(members.map { $0["role"] as? String } == ["voter", "leader", "learner"])
            #expect(members.map { $0["life"] as? String } == ["1a2b", "0", "0"])
            #expect(members[0]["match_index"] as? Int == 9)
            #expect(members[0]["url"] as? String == "https://127.0.0.1:8441")
            #expect(members[0]["state"] == nil)
            #expect(members[2]["state"] as? String == "snapshot")
            #expect(members[2]["snapshot"] as? [String: Int] == ["sent_bytes": 100, "total_bytes": 4000])
        }
    }

    @Test("The state of the cluster shows the node's identity and the members")
    func membership() async throws {
        try await TestGateway.run { gateway in
            let json = try await gateway.request("GET", "/cluster").json()
            #expect(json["maintenance"] as? Bool == true)
            let identity = try #require(json["identity"] as? [String: Any])
            #expect(identity["number"] as? Int == 1)
            #expect(identity["life"] as? String == "1a2b")
            #expect(identity["boot"] as? Int == 3)
            #expect(identity["state"] as? String == "member")
            #expect(identity["reason"] as? String == "the data directory was empty")
            let membership = try #require(json["membership"] as? [String: Any])
            #expect(membership["voters"] as? [Int] == [1, 2])
            #expect(membership["outgoing"] as? [Int] == [1, 2, 3])
            #expect(membership["learners"] as? [Int] == [4])
            #expect(membership["index"] as? Int == 5)
            #expect(membership["committed"] as? Bool == false)
        }
    }

    @Test("A verification is begun, awaited and read")
    func verification() async throws {
        try await TestGateway.run { gateway in
            let begun = try await gateway.request("POST", "/cluster/verify")
            #expect(begun.status == 202)
            #expect(try begun.json()["index"] as? Int == 42)
            #expect(try await gateway.request("GET", "/cluster/digest/41").status == 404)
            let pending = try await gateway.request("GET", "/cluster/digest/42")
            #expect(pending.status == 202)
            #expect(pending.text == #"{"status":"processing","index":42,"working":true}"#)
            gateway.backend.state.withLock {
                $0.digest = NodeDigest(node: 1, index: 42, digest: "ab12", transactions: 5)
            }
            let known = try await gateway.request("GET", "/cluster/digest/42")
            #expect(known.status == 200)
            #expect(known.text == #"{"digest":"ab12","index":42,"node":1,"transactions":5}"#)
            #expect(try await gateway.request("GET", "/cluster/digest/x").status == 404)
        }
    }
}
