import API
import Basics
import Coordinator
import Detection
import Foundation
import Gateway
import Ledger
import LedgerStore
import NodeFixture
import Raft
import Security
import Services
import Testing

@Suite("Alerts are listed and reviewed over HTTPS", .serialized)
struct AlertRouteTests {
    private static let id = "txn_01M81SQC8H8X8K5QQMCF2Z6QTR"
    private static let path = "/alerts/\(id)/review"

    /// Runs `body` against a node that has the alert `id`.
    private func withAlert(_ body: (TestGateway) async throws -> Void) async throws {
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.alertOnLargePayments()
            try await gateway.pay([
                "transaction_id": Self.id, "user_id": "u ü", "amount": "250.50", "merchant": "Café",
                "merchant_id": "m 7",
            ])
            try await body(gateway)
        }
    }

    private func post(
        _ target: String, _ body: String, key: String, at gateway: TestGateway, token: TestGateway.Token = .operator
    )
        async throws -> TestResponse
    {
        try await gateway.request(
            "POST", target, headers: ["Content-Type: application/json", "Idempotency-Key: \(key)"],
            body: body.isEmpty ? nil : Array(body.utf8), token: token)
    }

    @Test("A page has the alerts with their transactions, and where the next one starts")
    func list() async throws {
        try await withAlert { gateway in
            let position = "\(gateway.node.lastIndex.rawValue).0"
            let later = try await gateway.pay(["amount": "300"])
            try await gateway.send("POST", Self.path, #"{"action":"assign","assignee":"ada"}"#)
            #expect(try await gateway.column("id", of: "alerts", at: "/alerts?limit=1") == [later])
            let cursor = try #require(try await gateway.get("/alerts?limit=1")["next_cursor"] as? String)
            let page = try await gateway.get("/alerts?cursor=\(cursor)")
            #expect(page["next_cursor"] is NSNull)
            let alert = try #require(try page.objects("alerts").first)
            #expect(
                alert.keys.sorted() == [
                    "assignee", "created_at", "id", "position", "revision", "state", "transaction",
                ])
            #expect(
                ["id", "position", "state", "assignee"].map { alert[$0] as? String } == [
                    Self.id, position, "assigned", "ada",
                ])
            #expect(alert["revision"] as? Int == 1)
            let transaction = try alert.object("transaction")
            #expect(
                ["transaction_id", "user_id", "decision", "accepted_at"].map { transaction[$0] as? String } == [
                    Self.id, "u ü", "review", alert["created_at"] as? String,
                ])
        }
    }

    @Test("What goes out is what the list shows")
    func document() async throws {
        try await withAlert { gateway in
            let alert = try #require(try await gateway.node.alerts.alerts(AlertQuery(AlertFilter())).records.first)
            let listed = try await gateway.request("GET", "/alerts").text
            #expect(listed == #"{"alerts":[\#(String(decoding: alert.document, as: UTF8.self))],"next_cursor":null}"#)
        }
    }

    @Test("Each filter narrows the list")
    func filters() async throws {
        try await withAlert { gateway in
            let other = try await gateway.pay(["amount": "2000"])
            let third = try await gateway.pay(["amount": "150", "currency": "CHF"])
            try await gateway.send("POST", Self.path, #"{"action":"assign","assignee":"Grace H"}"#)
            let time = try #require(try await gateway.get("/alerts/\(other)")["created_at"] as? String)
            for (query, expected) in [
                ("state=assigned", [Self.id]), ("decision=block", [other]), ("user_id=u%20%C3%BC", [Self.id]),
                ("to=\(time)", [Self.id]), ("from=\(time)", [third, other]), ("min_score=0.85", [other]),
                ("assignee=Grace+H", [Self.id]), ("assignee=none", [third, other]), ("rule=huge", [other]),
                ("merchant=Caf%C3%A9", [Self.id]), ("merchant_id=m+7", [Self.id]),
                ("min_amount=250.5", [other, Self.id]), ("min_amount=1&currency=chf", [third]),
                ("sort=score&limit=1", [other]), ("older_than_minutes=90", []),
                ("older_than_minutes=0&to=\(time)", [Self.id]),
            ] {
                #expect(try await gateway.column("id", of: "alerts", at: "/alerts?" + query) == expected, "\(query)")
            }
            // The period is empty, a yen has no decimals, and a cursor belongs to an order.
            for (query, field) in [
                ("from=2025-11-22T13:45:00Z&to=2025-11-22T14:45:00+01:00", "to"),
                ("min_amount=250.5&currency=JPY", "min_amount"), ("sort=score&cursor=5-4711.2", "cursor"),
            ] {
                let refusal = try await gateway.request("GET", "/alerts?" + query)
                #expect(try refusal.faults("invalid-request").keys.sorted() == [field])
            }
        }
    }

    @Test(
        "A filter that can't be meant is named",
        arguments: [
            ("state", "closed"), ("decision", "approve"), ("user_id", ""), ("from", "yesterday"), ("limit", "0"),
            ("limit", "1001"), ("cursor", "x"), ("consistency", "strong"), ("until", "x"),
            ("min_score", "1.5"), ("min_score", "nan"), ("assignee", ""), ("assignee", "a%07"),
            ("older_than_minutes", "-1"), ("rule", ""), ("merchant", ""), ("merchant_id", ""), ("min_amount", "-1"),
            ("min_amount", "1.234"), ("currency", "EURO"), ("sort", "amount"), ("cursor", "5-4711.2-"),
        ])
    func badFilters(name: String, value: String) async throws {
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            let response = try await gateway.request("GET", "/alerts?\(name)=\(value)")
            #expect(response.status == 422)
            #expect(try response.faults("invalid-request").keys.sorted() == [name])
        }
    }

    @Test("One alert comes with what was done with it, and by whom")
    func actions() async throws {
        try await withAlert { gateway in
            for body in [
                #"{"action":"assign","assignee":"Grace H","expected_revision":0}"#, #"{"action":"assign"}"#,
                #"{"action":"note","note":"ü\nback"}"#, #"{"action":"confirm","note":"sure"}"#,
                #"{"action":"dismiss","assignee":null,"note":null}"#,
            ] {
                try await gateway.send("POST", Self.path, body)
            }
            let reviews = try await gateway.get("/alerts/\(Self.id)").objects("reviews")
            #expect(
                reviews.first?.keys.sorted() == [
                    "action", "assignee", "author", "log_index", "note", "reviewed_at", "revision", "state",
                ])
            #expect(reviews.map { $0["action"] as? String } == ["assign", "assign", "note", "confirm", "dismiss"])
            #expect(reviews.prefix(2).map { $0["assignee"] as? String } == ["Grace H", nil])
            #expect(reviews.map { $0["note"] as? String } == [nil, nil, "ü\nback", "sure", nil])
            #expect(reviews.allSatisfy { $0["author"] as? String == "tester" })
            #expect(try await gateway.request("GET", "/alerts/\(TestGateway.unknownID)").status == 404)
            #expect(try await gateway.request("GET", "/alerts/4711.2").status == 404)
        }
    }

    @Test("The answer has the alert's state, and what a verdict did as a label")
    func answer() async throws {
        try await withAlert { gateway in
            let plain = try await gateway.send("POST", Self.path, #"{"action":"note","note":"n"}"#)
            #expect(plain["label"] is NSNull)
            #expect(plain["assignee"] is NSNull)
            let answer = try await gateway.administer("POST", Self.path, #"{"action":"confirm"}"#)
            let index = gateway.node.lastIndex.rawValue
            #expect(
                answer.text
                    == #"{"assignee":null,"id":"\#(Self.id)","label":{"log_index":\#(index),"status":"accepted","#
                    + #""transaction_id":"\#(Self.id)"},"log_index":\#(index),"repeated":false,"revision":2,"#
                    + #""state":"confirmed"}"#)
        }
    }

    @Test("A review with an Idempotency-Key counts once for the same subject and key")
    func keys() async throws {
        try await withAlert { gateway in
            let other = try await gateway.material.mint.mint(
                subject: "other", roles: [.analyst], lifetimeSeconds: 600, issuer: TestMaterial.issuer)
            let note = #"{"action":"note","note":"n"}"#
            var revisions: [Int?] = []
            for (key, token) in [
                ("a", TestGateway.Token.operator), ("a", .roles([.analyst])), ("b", .operator), ("a", .text(other)),
            ] {
                revisions.append(
                    try await post(Self.path, note, key: key, at: gateway, token: token).json()["revision"] as? Int)
            }
            #expect(revisions == [1, 1, 2, 3])
            let bad = try await post(Self.path, note, key: "a b", at: gateway)
            #expect(try bad.faults("invalid-request").keys.sorted() == ["Idempotency-Key"])
        }
    }

    @Test(
        "Faults of a review are listed by field",
        arguments: [
            (#"{}"#, ["action"]), (#"{"action":"close"}"#, ["action"]), (#"{"action":"note"}"#, ["note"]),
            (#"{"action":"note","note":""}"#, ["note"]), (#"{"action":"note","note":7}"#, ["note"]),
            (#"{"action":"assign","assignee":""}"#, ["assignee"]),
            (#"{"action":"assign","assignee":"a\u0007"}"#, ["assignee"]),
            (#"{"action":"confirm","assignee":"ada"}"#, ["assignee"]),
            (#"{"action":"confirm","expected_revision":-1}"#, ["expected_revision"]),
            (#"{"action":"confirm","expected_revision":4294967296}"#, ["expected_revision"]),
            (#"{"action":"confirm","revision":1,"asignee":"a"}"#, ["asignee", "revision"]),
        ])
    func badReviews(body: String, fields: [String]) async throws {
        try await TestGateway.run(on: .untouched) { (gateway: TestGateway) async throws -> Void in
            let response = try await gateway.administer("POST", "/alerts/\(Self.id)/review", body)
            #expect(response.status == 422)
            #expect(try response.faults("invalid-fields").keys.sorted() == fields)
        }
    }

    @Test("Counts come with those of the caller")
    func counts() async throws {
        try await withAlert { gateway in
            for action in [#""assign","assignee":"tester""#, #""assign","assignee":"ada""#, #""confirm""#] {
                let id = try await gateway.pay(["amount": "200"])
                try await gateway.send("POST", "/alerts/\(id)/review", #"{"action":\#(action)}"#)
            }
            let response = try await gateway.request("GET", "/alerts/counts")
            #expect(response.text == #"{"assigned":2,"confirmed":1,"declined":0,"dismissed":0,"mine":1,"open":1}"#)
        }
    }

    @Test("Figures are those of 30 days, or of as many as are asked for")
    func statistics() async throws {
        try await withAlert { gateway in
            try await gateway.send("POST", Self.path, #"{"action":"confirm"}"#)
            let text = try await gateway.request("GET", "/alerts/statistics?days=7").text
            #expect(
                text.hasPrefix(
                    #"{"analysts":[{"author":"tester","confirmed":1,"dismissed":0,"notes":0}],"days":7,"#
                        + #""rules":[{"alerts":1,"confirmed":1,"dismissed":0,"rule":"large"}"#), "\(text)")
            #expect(try await gateway.get("/alerts/statistics")["days"] as? Int == 30)
            for days in ["0", "367", "x"] {
                let refusal = try await gateway.request("GET", "/alerts/statistics?days=\(days)")
                #expect(try refusal.faults("invalid-request").keys.sorted() == ["days"])
            }
        }
    }

    @Test("The next alert is assigned to the caller; without one there is no content")
    func next() async throws {
        try await withAlert { gateway in
            for _ in 1...2 {
                let alert = try await post("/alerts/next", "", key: "a", at: gateway).json()
                #expect(alert["id"] as? String == Self.id && alert["assignee"] as? String == "tester")
            }
            let none = try await gateway.request("POST", "/alerts/next")
            #expect(none.status == 204 && none.body.isEmpty && none.headers["content-length"] == nil)
        }
    }

    @Test("Of many reviews each has its result, and a bad one costs no other")
    func manyReviews() async throws {
        let other = TestGateway.unknownID
        let body = """
            {"reviews":[
                {"transaction_id":"\(Self.id)","action":"dismiss","note":"known","expected_revision":0},
                {"transaction_id":"\(Self.id)","action":"confirm"}, {"transaction_id":"txn_1","action":"close"}, 7,
                {"transaction_id":"\(other)","action":"assign","assignee":"ada"}]}
            """
        try await withAlert { gateway in
            let response = try await gateway.administer("POST", "/alerts/reviews", body)
            #expect(response.status == 200)
            let results = try JSONDocument.decode(ReviewResults.self, from: response.body).results
            #expect(results.map(\.status) == [.reviewed, .invalid, .invalid, .invalid, .unknownAlert])
            #expect(results.map(\.transactionID) == [Self.id, Self.id, nil, nil, other])
            #expect(
                results.map { $0.errors?.compactMap(\.field) } == [
                    nil, ["transaction_id"], ["transaction_id", "action"], ["transaction_id", "action"], nil,
                ])
            #expect(try await gateway.column("note", of: "reviews", at: "/alerts/\(Self.id)") == ["known"])
        }
    }

    @Test("A request has 1 to 500 reviews, which count once with an Idempotency-Key")
    func reviewBounds() async throws {
        func body(_ count: Int) -> String {
            let ids = (0..<count).map { $0 == 0 ? Self.id : TransactionID(rawValue: UInt128($0)).description }
            let reviews = ids.map { #"{"transaction_id":"\#($0)","action":"note","note":"n"}"# }
            return #"{"reviews":[\#(reviews.joined(separator: ","))]}"#
        }
        try await withAlert { gateway in
            for body in ["{}", body(0), body(501), #"{"reviews":{}}"#] {
                let response = try await gateway.administer("POST", "/alerts/reviews", body)
                #expect(try response.faults("invalid-fields").keys.sorted() == ["reviews"])
            }
            for _ in 1...2 {
                #expect(
                    try await post("/alerts/reviews", body(500), key: "a", at: gateway).json().objects("results").count
                        == 500)
            }
            #expect(try await gateway.column("note", of: "reviews", at: "/alerts/\(Self.id)") == ["n"])
        }
    }

    @Test("A note may have 4,096 characters in any spelling, and no more")
    func noteBound() async throws {
        try await withAlert { (gateway: TestGateway) async throws -> Void in
            let path = Self.path
            for character in ["\\u0001", "\\ud83d\\ude00", "😀"] {
                let note = String(repeating: character, count: 4096)
                let response = try await gateway.administer("POST", path, #"{"action":"note","note":"\#(note)"}"#)
                #expect(response.status == 200)
            }
            let long = String(repeating: "x", count: 4097)
            let response = try await gateway.administer("POST", path, #"{"action":"note","note":"\#(long)"}"#)
            #expect(try response.faults("invalid-fields").keys.sorted() == ["note"])
        }
    }

    @Test("A late review is a conflict, and one of no alert a 404")
    func failures() async throws {
        try await withAlert { gateway in
            try await gateway.send("POST", Self.path, #"{"action":"confirm"}"#)
            let late = try await gateway.administer("POST", Self.path, #"{"action":"dismiss","expected_revision":0}"#)
            #expect(late.status == 409)
            let detail = try late.problem("alert-changed")["detail"] as? String
            #expect(detail?.hasPrefix("the alert is confirmed, at revision 1; ") == true)
            let unknown = "/alerts/\(TestGateway.unknownID)/review"
            #expect(try await gateway.administer("POST", unknown, #"{"action":"dismiss"}"#).status == 404)
        }
    }

    /// Without a key a repetition would take a second alert. One with a revision is refused if the first was taken.
    @Test(
        "After an unknown outcome only a request that counts once is asked for again",
        arguments: [
            (path, #"{"action":"dismiss"}"#, nil, 504),
            (path, #"{"action":"dismiss","expected_revision":0}"#, nil, 503),
            ("/alerts/next", "", nil, 504), ("/alerts/next", "", "a", 503),
            ("/alerts/reviews", #"{"reviews":[{"transaction_id":"\#(id)","action":"dismiss"}]}"#, nil, 504),
        ] as [(String, String, String?, Int)])
    func unknownOutcome(target: String, body: String, key: String?, status: Int) async throws {
        try await withAlert { gateway in
            gateway.node.loseProposals()
            let response =
                if let key { try await post(target, body, key: key, at: gateway) } else {
                    try await gateway.administer("POST", target, body)
                }
            #expect(response.status == status && response.headers["retry-after"] == (status == 503 ? "1" : nil))
            _ = try response.problem("outcome-unknown")
        }
    }
}
