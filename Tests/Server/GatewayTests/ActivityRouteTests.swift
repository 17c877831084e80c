import API
import Ledger
import Testing

@Suite("Payments over time are shown over HTTPS", .serialized)
struct ActivityRouteTests {
    @Test("They are counted by decision, and by minute or hour")
    func show() async throws {
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.alertOnLargePayments()
            for amount in ["1", "2", "3", "200", "300", "2000"] { try await gateway.pay(["amount": amount]) }
            for (query, seconds) in [("", 60), ("?step=minute", 60), ("?step=hour", 3_600)] {
                let answer = try await gateway.get("/activity" + query)
                #expect(answer.keys.sorted() == ["approve", "block", "challenge", "from", "review", "step_seconds"])
                #expect(answer["step_seconds"] as? Int == seconds)
                let totals = ["approve", "review", "block", "challenge"].map { (answer[$0] as? [Int])?.reduce(0, +) }
                #expect(totals == [3, 2, 1, 0])
            }
        }
    }

    @Test("Another step is refused")
    func refuse() async throws {
        try await TestGateway.run(on: .untouched) { gateway in
            let answer = try await gateway.request("GET", "/activity?step=day")
            #expect(answer.status == 422)
            #expect((try answer.json()["errors"] as? [[String: String]])?.first?["field"] == "step")
        }
    }
}
