import API
import Coordinator
import Detection
import Foundation
import Gateway
import Ledger
import LedgerStore
import Raft
import Security
import Services
import Synchronization
import Testing

@Suite("Alerts are listed and reviewed over HTTPS", .serialized)
struct AlertRouteTests {
    static let id = TransactionID("txn_01M81SQC8H8X8K5QQMCF2Z6QTR")!
    static let position = EntryPosition(index: LogIndex(4711), ordinal: 2)

    static func alert(_ standing: AlertStanding = .new) throws -> AlertView {
        let euro = try #require(Currency("EUR"))
        return AlertView(
            position: position, createdAtMicroseconds: 1_763_819_100_250_000, userKey: 7, standing: standing,
            transaction: TransactionView(
                id: id,
                transaction: Transaction(
                    userID: "u \"1\"", amount: try #require(Amount(minorUnits: 4250, currency: euro)),
                    merchant: "Café", location: "Berlin, DE", occurredAtMicroseconds: 1_763_819_100_000_000),
                acceptedAtMicroseconds: 1_763_819_100_250_000, logIndex: 4711,
                decision: ScoredDecision(
                    decision: .review, score: 0.5,
                    reasons: Array(#"[{"code":"amount_over_limit","text":"42.50 EUR","points":0.5}]"#.utf8))))
    }

    @Test("A page has the alerts with their transactions, and where the next one starts")
    func list() async throws {
        let alert = try Self.alert(AlertStanding(state: .assigned, assignee: "ada", revision: 3, lastReview: 9))
        let cursor = AlertCursor(createdAtMicroseconds: 5, position: Self.position)
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            gateway.backend.state.withLock { $0.alerts = Page([alert, alert], next: cursor) }
            let response = try await gateway.request("GET", "/alerts")
            let json = try response.json()
            #expect(json["next_cursor"] as? String == "5-4711.2")
            let alerts = try #require(json["alerts"] as? [[String: Any]])
            #expect(alerts.count == 2)
            let first = try #require(alerts.first)
            #expect(
                first.keys.sorted() == [
                    "assignee", "created_at", "id", "position", "revision", "state", "transaction",
                ])
            #expect(first["id"] as? String == "\(Self.id)")
            #expect(first["position"] as? String == "4711.2")
            #expect(first["created_at"] as? String == "2025-11-22T13:45:00.250000Z")
            #expect(first["state"] as? String == "assigned")
            #expect(first["assignee"] as? String == "ada")
            #expect(first["revision"] as? Int == 3)
            let transaction = try #require(first["transaction"] as? [String: Any])
            #expect(transaction["transaction_id"] as? String == "\(Self.id)")
            #expect(transaction["user_id"] as? String == "u \"1\"")
            #expect(transaction["decision"] as? String == "review")

            gateway.backend.state.withLock { $0.alerts = Page([], next: nil) }
            #expect(try await gateway.request("GET", "/alerts").text == #"{"alerts":[],"next_cursor":null}"#)
        }
    }

    @Test("What goes out is what the list shows")
    func document() throws {
        let json = try #require(
            try JSONSerialization.jsonObject(with: Data(try Self.alert().document)) as? [String: Any])
        #expect(json["state"] as? String == "open")
        #expect(json["assignee"] is NSNull)
        #expect((json["transaction"] as? [String: Any])?["merchant"] as? String == "Café")
    }

    @Test("Filters reach the node as they were meant")
    func filters() async throws {
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            let response = try await gateway.request(
                "GET",
                "/alerts?state=dismissed&decision=block&user_id=u%20%C3%BC&from=2025-11-22T13:45:00Z"
                    + "&to=2025-11-22T14:45:00+01:00&limit=7&cursor=5-4711.2&consistency=local")
            #expect(response.status == 422)
            #expect(try response.faults("invalid-request").keys.sorted() == ["to"])
            #expect(
                try await gateway.request(
                    "GET",
                    "/alerts?state=dismissed&decision=block&user_id=u%20%C3%BC&from=2025-11-22T13:45:00Z"
                        + "&to=2025-11-22T14:45:01+01:00&limit=7&cursor=5-4711.2&consistency=local"
                ).status == 200)
            var expected = AlertQuery(
                AlertFilter(
                    state: .dismissed, decision: .block, fromMicroseconds: 1_763_819_100_000_000,
                    toMicroseconds: 1_763_819_101_000_000))
            expected.userID = "u ü"
            expected.limit = 7
            expected.after = AlertCursor(createdAtMicroseconds: 5, position: Self.position)
            expected.consistency = .local
            #expect(gateway.backend.state.withLock { $0.lastAlertQuery } == expected)
            _ = try await gateway.request("GET", "/alerts")
            #expect(gateway.backend.state.withLock { $0.lastAlertQuery } == AlertQuery(AlertFilter()))
            _ = try await gateway.request("GET", "/alerts?min_score=0.85&assignee=Grace+H")
            #expect(
                gateway.backend.state.withLock { $0.lastAlertQuery }
                    == AlertQuery(AlertFilter(minimumScore: 0.85, assignee: "Grace H")))
            _ = try await gateway.request("GET", "/alerts?assignee=none")
            #expect(
                gateway.backend.state.withLock { $0.lastAlertQuery } == AlertQuery(AlertFilter(assignee: "")))
        }
    }

    @Test("Merchant, amount, rule and order reach the node as they were meant")
    func search() async throws {
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            let path = "/alerts?rule=amount_over_mean&merchant=Caf%C3%A9&merchant_id=m+7&sort=score&min_amount="
            let euro = try #require(Currency("EUR"))
            var filter = AlertFilter()
            filter.order = .score
            (filter.rule, filter.merchant, filter.merchantID) = ("amount_over_mean", "Café", "m 7")
            filter.minimumAmount = Amount(minorUnits: 250_50, currency: euro)
            var expected = AlertQuery(filter)
            expected.after = AlertCursor(createdAtMicroseconds: 5, position: Self.position, score: 0.75)
            let cursor = try #require(expected.after).description
            #expect(try await gateway.request("GET", path + "250.5&cursor=\(cursor)").status == 200)
            #expect(gateway.backend.state.withLock { $0.lastAlertQuery } == expected)
            expected.filter.currency = euro
            #expect(try await gateway.request("GET", path + "250.5&currency=eur&cursor=\(cursor)").status == 200)
            #expect(gateway.backend.state.withLock { $0.lastAlertQuery } == expected)
            // A yen has no decimals, and a cursor belongs to an order.
            for (rest, field) in [("250.5&currency=JPY", "min_amount"), ("1&cursor=5-4711.2", "cursor")] {
                let refusal = try await gateway.request("GET", path + rest)
                #expect(try refusal.faults("invalid-request").keys.sorted() == [field])
            }
        }
    }

    @Test("Alerts of some age are those before a time")
    func age() async throws {
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            let before = Date.now
            #expect(try await gateway.request("GET", "/alerts?older_than_minutes=90").status == 200)
            let filter = try #require(gateway.backend.state.withLock { $0.lastAlertQuery?.filter })
            let time = Date(timeIntervalSince1970: Double(try #require(filter.toMicroseconds)) / 1e6 + 90 * 60)
            #expect(time > before - 1 && time < Date.now + 1)
            _ = try await gateway.request("GET", "/alerts?older_than_minutes=90&to=2025-11-22T13:45:00Z")
            #expect(
                gateway.backend.state.withLock { $0.lastAlertQuery?.filter.toMicroseconds } == 1_763_819_100_000_000)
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

    @Test("One alert comes with what was done with it")
    func one() async throws {
        let review = AlertReview(
            revision: 1, reviewedAt: "2025-11-22T13:45:00Z", author: "ada", action: "note", state: "open",
            assignee: nil, note: "called\nback", logIndex: 4712)
        let history = (try Self.alert(), [review])
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            gateway.backend.state.withLock { $0.histories[Self.id] = history }
            let json = try await gateway.request("GET", "/alerts/\(Self.id)?consistency=local").json()
            #expect(json["position"] as? String == "4711.2")
            let reviews = try #require(json["reviews"] as? [[String: Any]])
            #expect(reviews.count == 1)
            #expect(
                reviews.first?.keys.sorted() == [
                    "action", "assignee", "author", "log_index", "note", "reviewed_at", "revision", "state",
                ])
            #expect(reviews.first?["note"] as? String == "called\nback")
            #expect(reviews.first?["assignee"] is NSNull)
            #expect(gateway.backend.state.withLock { $0.lastConsistency } == .local)
            #expect(try await gateway.request("GET", "/alerts/txn_01M81SQC8H8X8K5QQMCF2Z6QTS").status == 404)
            #expect(try await gateway.request("GET", "/alerts/4711.2").status == 404)
        }
    }

    @Test("Each action reaches the node, with its author")
    func actions() async throws {
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            let requests: [(String, (ReviewAction, note: String?, revision: UInt32?))] = [
                (#"{"action":"assign","assignee":"Grace H"}"#, (.assign(to: "Grace H"), nil, nil)),
                (#"{"action":"assign"}"#, (.assign(to: nil), nil, nil)),
                (#"{"action":"confirm","note":"sure","expected_revision":0}"#, (.confirm, "sure", 0)),
                (#"{"action":"dismiss","assignee":null,"note":null}"#, (.dismiss, nil, nil)),
                (#"{"action":"note","note":"ü"}"#, (.note, "ü", nil)),
            ]
            for (body, _) in requests {
                #expect(
                    try await gateway.administer("POST", "/alerts/\(Self.id)/review", body).status == 200, "\(body)")
            }
            for ((_, expected), review) in zip(requests, gateway.backend.reviews) {
                #expect(review.action == expected.0)
                #expect(review.note == expected.note)
                #expect(review.expectedRevision == expected.revision)
            }
            #expect(gateway.backend.reviews.count == requests.count)
            #expect(gateway.backend.state.withLock { $0.authors } == ["tester"])
        }
    }

    @Test("The answer has the alert's state, and what a verdict did as a label")
    func answer() async throws {
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            gateway.backend.state.withLock {
                $0.reviewAnswer = ReviewAnswer(
                    id: "\(Self.id)", state: "confirmed", assignee: "ada", revision: 4, repeated: false,
                    label: LabelAnswer(transactionID: "\(Self.id)", status: .changed, logIndex: 99), logIndex: 99)
            }
            let path = "/alerts/\(Self.id)/review"
            let answer = try await gateway.administer("POST", path, #"{"action":"confirm"}"#)
            #expect(
                answer.text
                    == #"{"assignee":"ada","id":"\#(Self.id)","label":{"log_index":99,"status":"changed","#
                    + #""transaction_id":"\#(Self.id)"},"log_index":99,"repeated":false,"revision":4,"state":"confirmed"}"#
            )
            gateway.backend.state.withLock { $0.reviewAnswer = nil }
            let plain = try await gateway.administer("POST", path, #"{"action":"assign"}"#).json()
            #expect(plain["label"] is NSNull)
            #expect(plain["assignee"] is NSNull)
        }
    }

    @Test("The Idempotency-Key makes the review's number: the same again for the same subject and key alone")
    func keys() async throws {
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            let other = try await gateway.material.mint.mint(
                subject: "other", roles: [.analyst], lifetimeSeconds: 600, issuer: TestMaterial.issuer)
            for (key, token) in [
                ("a", TestGateway.Token.operator), ("a", .roles([.analyst])), ("b", .operator), ("a", .text(other)),
            ] {
                let response = try await gateway.request(
                    "POST", "/alerts/\(Self.id)/review",
                    headers: ["Content-Type: application/json", "Idempotency-Key: \(key)"],
                    body: Array(#"{"action":"confirm"}"#.utf8), token: token)
                #expect(response.status == 200)
            }
            let numbers = gateway.backend.reviews.map(\.number)
            #expect(numbers.count == 4)
            #expect(numbers[0] == numbers[1])
            #expect(Set(numbers).count == 3)
            let bad = try await gateway.request(
                "POST", "/alerts/\(Self.id)/review",
                headers: ["Content-Type: application/json", "Idempotency-Key: a b"],
                body: Array(#"{"action":"confirm"}"#.utf8))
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
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            let response = try await gateway.administer("POST", "/alerts/\(Self.id)/review", body)
            #expect(response.status == 422)
            #expect(try response.faults("invalid-fields").keys.sorted() == fields)
            #expect(gateway.backend.calls.isEmpty)
        }
    }

    @Test("Counts come with those of the caller")
    func counts() async throws {
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            let response = try await gateway.request("GET", "/alerts/counts?consistency=local")
            #expect(response.text == #"{"assigned":3,"confirmed":4,"dismissed":5,"mine":1,"open":12}"#)
            #expect(gateway.backend.state.withLock { $0.lastConsistency } == .local)
        }
    }

    @Test("Figures are those of 30 days, or of as many as are asked for")
    func statistics() async throws {
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            let response = try await gateway.request("GET", "/alerts/statistics?days=7&consistency=local")
            #expect(
                response.text
                    == #"{"analysts":[{"author":"ada","confirmed":12,"dismissed":30,"notes":4}],"days":7,"#
                    + #""rules":[{"alerts":120,"confirmed":30,"dismissed":50,"rule":"amount_over_mean"}],"#
                    + #""waiting":[{"alerts":12,"from_minutes":0}]}"#)
            #expect(gateway.backend.state.withLock { $0.lastConsistency } == .local)
            #expect(try await gateway.request("GET", "/alerts/statistics").json()["days"] as? Int == 30)
            for days in ["0", "367", "x"] {
                let refusal = try await gateway.request("GET", "/alerts/statistics?days=\(days)")
                #expect(try refusal.faults("invalid-request").keys.sorted() == ["days"])
            }
        }
    }

    @Test("The next alert is assigned to the caller; without one there is no content")
    func next() async throws {
        let alert = try Self.alert(AlertStanding(state: .assigned, assignee: "tester", revision: 1, lastReview: 9))
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            let none = try await gateway.request("POST", "/alerts/next")
            #expect(none.status == 204 && none.body.isEmpty && none.headers["content-length"] == nil)
            gateway.backend.state.withLock { $0.nextAlert = alert }
            for _ in 1...2 {
                let response = try await gateway.request("POST", "/alerts/next", headers: ["Idempotency-Key: a"])
                #expect(response.status == 200 && response.body == alert.document)
            }
            let numbers: [UInt128] = gateway.backend.calls.compactMap {
                if case .assignNextAlert(let number) = $0 { number } else { nil }
            }
            #expect(numbers.count == 3 && numbers[1] == numbers[2] && numbers[0] != numbers[1])
            #expect(gateway.backend.state.withLock { $0.authors } == ["tester"])
            // Without a key a repetition would take a second alert.
            gateway.backend.state.withLock { $0.failure = .deadlineExceeded }
            #expect(try await gateway.request("POST", "/alerts/next").status == 504)
            #expect(try await gateway.request("POST", "/alerts/next", headers: ["Idempotency-Key: a"]).status == 503)
        }
    }

    @Test("Of many reviews each has its result, and a bad one costs no other")
    func manyReviews() async throws {
        let other = try #require(TransactionID("txn_01M81SQC8H8X8K5QQMCF2Z6QTS"))
        let body = """
            {"reviews":[
                {"transaction_id":"\(Self.id)","action":"dismiss","note":"known","expected_revision":2},
                {"transaction_id":"\(Self.id)","action":"confirm"}, {"transaction_id":"txn_1","action":"close"}, 7,
                {"transaction_id":"\(other)","action":"assign","assignee":"ada"}]}
            """
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            gateway.backend.state.withLock { $0.unknownTransactions = [other] }
            let response = try await gateway.administer("POST", "/alerts/reviews", body)
            #expect(response.status == 200)
            let results = try JSONDocument.decode(ReviewResults.self, from: response.body).results
            #expect(results.map(\.status) == [.reviewed, .invalid, .invalid, .invalid, .unknownAlert])
            #expect(results.map(\.transactionID) == ["\(Self.id)", "\(Self.id)", nil, nil, "\(other)"])
            #expect(
                results.map { $0.errors?.compactMap(\.field) } == [
                    nil, ["transaction_id"], ["transaction_id", "action"], ["transaction_id", "action"], nil,
                ])
            let review = try #require(gateway.backend.reviews.first)
            #expect(review.action == .dismiss && review.note == "known" && review.expectedRevision == 2)
            #expect(gateway.backend.calls.count == 2)
        }
    }

    @Test("A request has 1 to 500 reviews, whose numbers come from its Idempotency-Key")
    func reviewBounds() async throws {
        func body(_ count: Int) -> String {
            let reviews = (0..<count).map { place in
                let id = TransactionID(rawValue: UInt128(place + 1))
                return #"{"transaction_id":"\#(id)","action":"dismiss"}"#
            }
            return #"{"reviews":[\#(reviews.joined(separator: ","))]}"#
        }
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            for body in ["{}", body(0), body(501), #"{"reviews":{}}"#] {
                let response = try await gateway.administer("POST", "/alerts/reviews", body)
                #expect(try response.faults("invalid-fields").keys.sorted() == ["reviews"])
            }
            #expect(gateway.backend.calls.isEmpty)
            for _ in 1...2 {
                let response = try await gateway.request(
                    "POST", "/alerts/reviews", headers: ["Content-Type: application/json", "Idempotency-Key: a"],
                    body: Array(body(500).utf8))
                #expect(response.status == 200)
            }
            let calls = gateway.backend.calls
            #expect(calls.count == 1_000 && calls.prefix(500) == calls.suffix(500))
            let numbers: [UInt128] = calls.compactMap {
                if case .review(_, let request) = $0 { request.number } else { nil }
            }
            #expect(Set(numbers).count == 500)
            gateway.backend.state.withLock { $0.failure = .deadlineExceeded }
            #expect(try await gateway.administer("POST", "/alerts/reviews", body(1)).status == 504)
        }
    }

    @Test("A note may have 4,096 characters in any spelling, and no more")
    func noteBound() async throws {
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            let path = "/alerts/\(Self.id)/review"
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

    @Test("A late review is a conflict; an unknown outcome is reported as such")
    func failures() async throws {
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            let path = "/alerts/\(Self.id)/review"
            gateway.backend.state.withLock {
                $0.failure = .conflict(code: .alertChanged, detail: "the alert is confirmed, at revision 4")
            }
            let late = try await gateway.administer("POST", path, #"{"action":"dismiss","expected_revision":3}"#)
            #expect(late.status == 409)
            let detail = try late.problem("alert-changed")["detail"] as? String
            #expect(detail?.hasPrefix("the alert is confirmed, at revision 4; ") == true)
            gateway.backend.state.withLock { $0.failure = .notFound(what: "alert \(Self.id)") }
            #expect(try await gateway.administer("POST", path, #"{"action":"dismiss"}"#).status == 404)
            gateway.backend.state.withLock { $0.failure = .deadlineExceeded }
            // A repetition with a revision is refused if the first attempt was taken.
            for (body, status, retryAfter) in [
                (#"{"action":"dismiss"}"#, 504, nil), (#"{"action":"dismiss","expected_revision":3}"#, 503, "1"),
            ] as [(String, Int, String?)] {
                let open = try await gateway.administer("POST", path, body)
                #expect(open.status == status && open.headers["retry-after"] == retryAfter)
                _ = try open.problem("outcome-unknown")
            }
        }
    }
}

extension MemoryBackend {
    fileprivate var reviews: [ReviewRequest] {
        calls.compactMap { if case .review(AlertRouteTests.id, let request) = $0 { request } else { nil } }
    }
}
