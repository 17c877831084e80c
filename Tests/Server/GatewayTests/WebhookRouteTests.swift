import API
import Coordinator
import Foundation
import Gateway
import Ledger
import NodeFixture
import Raft
import Synchronization
import Testing

@Suite("Webhooks are looked after over HTTPS", .serialized)
struct WebhookRouteTests {
    private static let secret = "0123456789abcdef"

    @Test("Without webhooks the list is empty, and one by its name is a 404")
    func none() async throws {
        try await TestGateway.run(on: .untouched) { (gateway: TestGateway) async throws -> Void in
            #expect(try await gateway.request("GET", "/webhooks").text == #"{"webhooks":[]}"#)
            for name in ["desk", "Desk", "%FF", String(repeating: "x", count: 49)] {
                let response = try await gateway.request("GET", "/webhooks/\(name)")
                #expect(response.status == 404, "\(name)")
                _ = try response.problem("not-found")
            }
        }
    }

    @Test("A webhook is put with what it needs, and removed; its name may be percent-encoded")
    func putAndRemove() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let rotating = #"{"url":"https://example.com/a","next_secret":"\#(Self.secret)-2"}"#
            for (name, body) in [
                ("desk", #"{"url":"https://example.com/a","secret":"\#(Self.secret)"}"#),
                ("de%73k-2", #"{"url":"https://example.com/b","enabled":false,"secret":"\#(Self.secret)"}"#),
                ("desk", rotating),
            ] {
                let response = try await gateway.administer("PUT", "/webhooks/\(name)", body)
                #expect(!response.text.contains(Self.secret))
                #expect(try response.json()["changed"] as? Bool == true)
            }
            let webhooks = try await gateway.get("/webhooks").objects("webhooks")
            #expect(webhooks.map { $0["name"] as? String } == ["desk", "desk-2"])
            #expect(webhooks.map { $0["url"] as? String } == ["https://example.com/a", "https://example.com/b"])
            #expect(webhooks.map { $0["enabled"] as? Bool } == [true, false])
            #expect(webhooks.map { $0["has_next_secret"] as? Bool } == [true, false])
            let again = try await gateway.send(
                "PUT", "/webhooks/desk-2", #"{"url":"https://example.com/b","enabled":false}"#)
            #expect(again["changed"] as? Bool == false)

            let removal = try await gateway.request("DELETE", "/webhooks/desk")
            #expect(removal.text == #"{"changed":true,"log_index":\#(gateway.node.lastIndex.rawValue),"name":"desk"}"#)
            #expect(try await gateway.request("DELETE", "/webhooks/desk").status == 404)
        }
    }

    @Test(
        "Faults of a webhook are listed by field, and never show the secret",
        arguments: [
            (#"{}"#, ["url"]), (#"{"url":""}"#, ["url"]), (#"{"url":"https://ü"}"#, ["url"]),
            (#"{"url":"https://example.com","secret":"fifteen bytes!!"}"#, ["secret"]),
            (#"{"url":"https://example.com","secret":""}"#, ["secret"]),
            (#"{"url":"https://example.com","next_secret":"fifteen bytes!!"}"#, ["next_secret"]),
            (#"{"url":"https://example.com","enabled":"yes","token":"x"}"#, ["enabled", "token"]),
            (#"{"url":"https://example.com","events":[],"filter":[]}"#, ["events", "filter"]),
            (#"{"url":"https://example.com","events":["alert","verdict"]}"#, ["events[1]"]),
            (
                #"{"url":"https://example.com","filter":{"kinds":["sale"],"min_score":2,"rule":"a"}}"#,
                ["filter.kinds[0]", "filter.min_score", "filter.rule"]
            ),
        ])
    func faults(body: String, fields: [String]) async throws {
        try await TestGateway.run(on: .untouched) { (gateway: TestGateway) async throws -> Void in
            let response = try await gateway.administer("PUT", "/webhooks/desk", body)
            #expect(response.status == 422)
            #expect(try response.faults("invalid-fields").keys.sorted() == fields)
            #expect(!response.text.contains("fifteen bytes!!"))
        }
    }

    @Test("A name that none may have is refused by its field, and a secret of 256 bytes taken")
    func bounds() async throws {
        try await TestGateway.run(on: .own) { (gateway: TestGateway) async throws -> Void in
            let secret = String(repeating: "s", count: 256)
            let body = #"{"url":"https://example.com","secret":"\#(secret)"}"#
            for name in ["Desk", "a%20b", "%FF", String(repeating: "x", count: 49)] {
                let response = try await gateway.administer("PUT", "/webhooks/\(name)", body)
                #expect(response.status == 422, "\(name)")
                #expect(try response.faults("invalid-request").keys.sorted() == ["name"], "\(name)")
            }
            #expect(try await gateway.administer("PUT", "/webhooks/desk", body).status == 200)
        }
    }

    @Test("A URL that the node may not call is a 422 that names it; too many webhooks are a 409")
    func refusals() async throws {
        try await TestGateway.run(on: .own) { (gateway: TestGateway) async throws -> Void in
            let refused = try await gateway.administer("PUT", "/webhooks/desk", #"{"url":"https://127.0.0.1"}"#)
            #expect(try refused.faults("invalid-fields").keys.sorted() == ["url"])
            let body = #"{"url":"https://example.com","secret":"\#(Self.secret)"}"#
            for number in 0..<DeliveryState.webhooksKept { try await gateway.send("PUT", "/webhooks/w\(number)", body) }
            let full = try await gateway.administer("PUT", "/webhooks/desk", body)
            #expect(full.status == 409)
            _ = try full.problem("too-many-webhooks")
        }
    }

    @Test("A test shows its outcome, with an answer and without one")
    func test() async throws {
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            let answers = [
                (
                    WebhookTestAnswer(delivered: true, status: 200, reason: nil, durationMs: 5),
                    #"{"delivered":true,"duration_ms":5,"reason":null,"status":200}"#
                ),
                (
                    WebhookTestAnswer(delivered: false, status: nil, reason: "refused", durationMs: 0),
                    #"{"delivered":false,"duration_ms":0,"reason":"refused","status":null}"#
                ),
            ]
            for (answer, text) in answers {
                gateway.backend.state.withLock { $0.webhookTest = answer }
                #expect(try await gateway.request("POST", "/webhooks/desk/test").text == text)
            }
            gateway.backend.state.withLock { $0.webhookTest = nil }
            #expect(try await gateway.request("POST", "/webhooks/desk/test").status == 404)
        }
    }

    @Test("Deliveries are replayed, one by its position or the oldest")
    func replay() async throws {
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            gateway.backend.state.withLock {
                $0.replay = ReplayAnswer(delivered: 2, left: 1, reason: "answered 500")
            }
            let path = "/webhooks/desk/replay"
            let response = try await gateway.administer("POST", path, #"{"position":"4711.2"}"#)
            #expect(response.text == #"{"delivered":2,"left":1,"reason":"answered 500"}"#)
            gateway.backend.state.withLock { $0.replay = ReplayAnswer(delivered: 3) }
            for body in ["", "{}", #"{"position":null}"#] {
                let response = try await gateway.administer("POST", path, body)
                #expect(response.text == #"{"delivered":3,"left":0,"reason":null}"#)
            }
            #expect(
                gateway.backend.calls
                    == [.replayWebhook("desk", EntryPosition(index: LogIndex(4711), ordinal: 2))]
                    + Array(repeating: .replayWebhook("desk", nil), count: 3))
            for (body, field) in [
                (#"{"position":"x"}"#, "position"), (#"{"position":4711.2}"#, "position"),
                (#"{"positions":[]}"#, "positions"),
            ] {
                let response = try await gateway.administer("POST", path, body)
                #expect(try response.faults("invalid-fields").keys.sorted() == [field])
            }
        }
    }
}
