import API
import Basics
import Coordinator
import Detection
import Foundation
import Ledger
import LedgerStore
import ModelFixture
import NodeFixture
import Raft
import Services
import TestSupport
import Testing

@Suite("Reads are answered as the API promises", .serialized)
struct ReadTests {
    private static let id = TestGateway.unknownID

    @Test("Reads see what was acknowledged anywhere before, unless a client asks for this node's state")
    func consistency() async throws {
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.alertOnLargePayments()
            let id = try await gateway.pay(["amount": "200"])
            try await gateway.send("PUT", "/lists/blocked", #"{"kind":"device"}"#)
            try await gateway.node.settle()
            for path in [
                "/rules", "/rules/history", "/lists", "/lists/blocked", "/models", "/alerts/budget", "/webhooks",
                "/activity", "/transactions", "/transactions/\(id)", "/alerts", "/alerts/\(id)", "/alerts/counts",
                "/alerts/statistics", "/users/u-1001/profile",
            ] {
                let before = gateway.node.readsOfLeader
                _ = try await gateway.get(path + "?consistency=local")
                #expect(gateway.node.readsOfLeader == before, "\(path)")
                _ = try await gateway.get(path)
                #expect(gateway.node.readsOfLeader > before, "\(path)")
                #expect(try await gateway.request("GET", path + "?consistency=some").status == 422, "\(path)")
            }
            // A scrape must not wait for other nodes.
            let before = gateway.node.readsOfLeader
            #expect(try await gateway.request("GET", "/metrics").text.contains("redoubt_lists 1"))
            #expect(gateway.node.readsOfLeader == before)
        }
    }

    @Test("A stored transaction shows which engine decided, the scores of its parts, and its label")
    func detection() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let alone = try await gateway.get("/transactions/\(try await gateway.pay())")
            #expect(alone["engine"] as? String == "rules")
            #expect(alone["scores"] == nil)
            #expect(alone["label"] == nil)

            let models = try await gateway.activateAndShadowModels()
            let id = try await gateway.pay()
            let label = #"{"label":"fraud","labelled_at":"2025-11-22T13:45:00.25Z"}"#
            try await gateway.send("POST", "/transactions/\(id)/label", label)
            let json = try await gateway.get("/transactions/\(id)")
            #expect(json["engine"] as? String == "hybrid")
            let scores = try json.object("scores")
            #expect(
                scores.keys.sorted() == [
                    "forest", "model", "probability", "rules", "shadow", "shadow_model", "transformer",
                ])
            #expect(scores["model"] as? String == models.active && scores["shadow_model"] as? String == models.shadow)
            #expect(try json.object("label")["label"] as? String == "fraud")
            #expect(try json.object("label")["labelled_at"] as? String == "2025-11-22T13:45:00.250000Z")
        }
    }

    @Test("A stored transaction comes back whole")
    func oneTransaction() async throws {
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.alertOnLargePayments()
            let id = try await gateway.pay([
                "user_id": #"u \"1\""#, "amount": "4200.5", "merchant": "Café", "ip": "2001:db8::1",
                "occurred_at": "2025-11-22T13:45:00.25Z",
            ])
            let json = try await gateway.get("/transactions/\(id)")
            let texts = [
                "transaction_id": id, "user_id": #"u "1""#, "amount": "4200.50", "currency": "EUR", "merchant": "Café",
                "ip": "2001:db8::1", "occurred_at": "2025-11-22T13:45:00.250000Z", "decision": "block",
            ]
            for (name, text) in texts { #expect(json[name] as? String == text, "\(name)") }
            #expect(json["device_id"] == nil)
            #expect((json["accepted_at"] as? String).flatMap(RFC3339.microseconds) != nil)
            #expect(json["log_index"] as? UInt64 == gateway.node.lastIndex.rawValue)
            #expect(try json.objects("reasons").first?["code"] as? String == "huge")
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

    @Test("Each parameter of a list narrows it, and a cursor leads to the next page")
    func list() async throws {
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.alertOnLargePayments()
            let other = try await gateway.pay(["occurred_at": "2026-01-01T01:00:00Z"])
            let wanted = try await gateway.pay([
                "user_id": "u é", "amount": "200", "merchant_id": "m 1", "merchant": "Café", "device_id": "d",
                "ip": "2001:db8::1", "occurred_at": "2026-01-01T00:30:00Z",
            ])
            func ids(_ query: String) async throws -> [String] {
                try await gateway.column("transaction_id", of: "transactions", at: "/transactions?" + query)
            }
            for query in [
                "user_id=u%20%C3%A9", "decision=review", "to=2026-01-01T02:00:00+01:00", "merchant_id=m%201",
                "merchant=Caf%C3%A9", "device_id=d", "ip=2001:db8::1",
            ] {
                #expect(try await ids(query) == [wanted], "\(query)")
            }
            #expect(try await ids("from=2026-01-01T00:45:00Z") == [other])
            #expect(try await ids("limit=1") == [other])
            let cursor = try #require(try await gateway.get("/transactions?limit=1")["next_cursor"] as? String)
            #expect(try await ids("cursor=\(cursor)") == [wanted])
            #expect(try await gateway.get("/transactions?cursor=\(cursor)")["next_cursor"] is NSNull)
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
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.pay()
            let begun = try await gateway.request("POST", "/cluster/verify")
            #expect(begun.status == 202)
            let index = try #require(try begun.json()["index"] as? Int)
            let path = "/cluster/digest/\(index)"
            try await eventually("the digest") { try await gateway.request("GET", path).status != 202 }
            let digest = try await gateway.get(path)
            #expect(["index", "node", "transactions"].map { digest[$0] as? Int } == [index, 1, 1])
            let pending = try await gateway.request("GET", "/cluster/digest/\(index + 1)")
            #expect(pending.status == 202)
            #expect(pending.text == #"{"status":"processing","index":\#(index + 1),"working":false}"#)
            #expect(try await gateway.request("GET", "/cluster/digest/x").status == 404)
        }
    }
}
