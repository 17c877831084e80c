import Basics
import Testing

@Suite("Keys, retention and erasure over HTTPS", .serialized)
struct PrivacyRouteTests {
    private func periods(at gateway: TestGateway) async throws -> [Int?] {
        let retention = try await gateway.get("/retention")
        return ["days", "fraud_days", "legitimate_days"].map { retention[$0] as? Int }
    }

    @Test("A change of retention keeps what it does not name")
    func retention() async throws {
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.send("PUT", "/retention", #"{"days": 30, "fraud_days": 90}"#)
            #expect(try await periods(at: gateway) == [30, 90, 30])
            for (body, expected) in [
                (#"{"days":365}"#, [365, 1825, 365]), (#"{"days":2000}"#, [2000, 2000, 2000]),
                (#"{"fraud_days":500}"#, [400, 500, 400]), (#"{"legitimate_days":700}"#, [400, 1825, 700]),
            ] {
                try await gateway.send("PUT", "/retention", #"{"days":400,"fraud_days":1825,"legitimate_days":400}"#)
                try await gateway.send("PUT", "/retention", body)
                #expect(try await periods(at: gateway) == expected, "\(body)")
            }
            try await gateway.send("DELETE", "/retention")
            #expect(try await periods(at: gateway) == [nil, nil, nil])
        }
    }

    @Test("A dry run counts by the periods that the change would leave, and changes none")
    func dryRun() async throws {
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.send("PUT", "/retention", #"{"days":400,"fraud_days":1825}"#)
            let time = RFC3339.text(wallClockMicroseconds() - 100 * 86_400_000_000)
            try await gateway.pay(["occurred_at": time])
            let fraud = try await gateway.pay(["occurred_at": time])
            try await gateway.send("POST", "/transactions/\(fraud)/label", #"{"label":"fraud"}"#)
            let counts = try await gateway.send("POST", "/retention/dry-run", #"{"days":30,"legitimate_days":null}"#)
            #expect(["payments", "kept_by_verdict"].map { counts[$0] as? Int } == [1, 1])
            #expect(try await periods(at: gateway) == [400, 1825, 400])
        }
    }

    @Test("A customer with any name is exported, held, released and erased")
    func customer() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let id = try await gateway.pay(["user_id": "zoë/b"])
            let path = "/users/zo%C3%AB%2Fb/"
            #expect(try await gateway.column("transaction_id", of: "transactions", at: path + "export") == [id])
            #expect(try await gateway.get(path + "export?cursor=17.3").objects("transactions").isEmpty)
            try await gateway.send("PUT", path + "hold", #"{"reason": "case 1"}"#)
            #expect(try await gateway.column("reason", of: "holds", at: "/holds") == ["case 1"])
            _ = try await gateway.request("POST", path + "erasure").problem("legal-hold")
            try await gateway.send("DELETE", path + "hold")
            let erasure = try await gateway.request("POST", path + "erasure")
            #expect(try erasure.status == 202 && erasure.json()["payments"] as? Int == 1)
        }
    }

    @Test("A customer who is only in a list is known to the erasure that removes the entry's text")
    func onlyListed() async throws {
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.send("PUT", "/lists/l", #"{"kind":"user","entries":["ada"]}"#)
            for isKnown in [true, false] {
                #expect(try await gateway.send("POST", "/users/ada/erasure")["customer_known"] as? Bool == isKnown)
            }
        }
    }

    @Test(
        "Others are refused with their cause, and change nothing",
        arguments: [
            ("POST /keys/0123ABcd/activate", 409, "it is missing at node 1"),
            ("POST /keys/+123abcd/activate", 404, "8 hexadecimal digits"), ("PUT /retention {}", 422, "is required"),
            (#"PUT /retention {"days": 0}"#, 422, "from 1 to 36500"),
            (#"PUT /retention {"days": 30, "fraud_days": 29}"#, 422, "from 30 to 36500"),
            (#"PUT /retention {"days": 30, "dry_run": true}"#, 422, "is not a field here"),
            (#"PUT /retention?dry_run=true {"days": 30}"#, 422, "is not a parameter here"),
            (#"PUT /users/ada/hold {"reason": ""}"#, 422, "1 to 256 characters"),
            ("GET /users/ada/export?cursor=x", 422, "next_cursor"), ("GET /erasures/first", 404, "has a number"),
        ])
    func refused(line: String, status: Int, cause: String) async throws {
        let parts = line.split(separator: " ", maxSplits: 2).map(String.init)
        try await TestGateway.run(on: .untouched) { gateway in
            let answer = try await gateway.administer(parts[0], parts[1], parts.count > 2 ? parts[2] : "")
            #expect(answer.status == status && answer.text.contains(cause), "\(answer.text)")
        }
    }
}
