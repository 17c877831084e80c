import Testing

@Suite("Payments over time are shown over HTTPS", .serialized)
struct ActivityRouteTests {
    @Test("By minute, or by hour", arguments: [("", 60), ("?step=minute", 60), ("?step=hour", 3_600)])
    func show(query: String, seconds: Int) async throws {
        try await TestGateway.run { gateway in
            let answer = try await gateway.request("GET", "/activity" + query).json()
            #expect(answer["step_seconds"] as? Int == seconds)
            #expect(answer["from"] as? String == "2025-11-22T13:00:00Z")
            #expect(answer["approve"] as? [Int] == [7, 9])
            #expect(answer["review"] as? [Int] == [1, 0])
            #expect(answer["block"] as? [Int] == [0, 2])
        }
    }

    @Test("Another step is refused")
    func refuse() async throws {
        try await TestGateway.run { gateway in
            let answer = try await gateway.request("GET", "/activity?step=day")
            #expect(answer.status == 422)
            #expect((try answer.json()["errors"] as? [[String: String]])?.first?["field"] == "step")
        }
    }
}
