import API
import Ledger
import Synchronization
import Testing

@Suite("Payments over time are shown over HTTPS", .serialized)
struct ActivityRouteTests {
    @Test(
        "The node is asked by minute, or by hour",
        arguments: [("", Activity.Step.minute), ("?step=minute", .minute), ("?step=hour", .hour)])
    func ask(query: String, step: Activity.Step) async throws {
        try await TestGateway.run { gateway in
            let answer = try await gateway.request("GET", "/activity" + query)
            #expect(answer.status == 200)
            #expect(gateway.backend.calls == [.activity(step)])
        }
    }

    @Test("The reply has what the node answers, under the API's names")
    func show() async throws {
        try await TestGateway.run { gateway in
            gateway.backend.state.withLock {
                $0.activity = ActivityAnswer(
                    stepSeconds: 17, from: "2025-11-22T13:00:00Z", approve: [7, 9], review: [1, 0], block: [0, 2],
                    challenge: [3, 4])
            }
            let answer = try await gateway.request("GET", "/activity").json()
            #expect(answer.count == 6)
            #expect(answer["step_seconds"] as? Int == 17)
            #expect(answer["from"] as? String == "2025-11-22T13:00:00Z")
            #expect(answer["approve"] as? [Int] == [7, 9])
            #expect(answer["review"] as? [Int] == [1, 0])
            #expect(answer["block"] as? [Int] == [0, 2])
            #expect(answer["challenge"] as? [Int] == [3, 4])
        }
    }

    @Test("Another step is refused")
    func refuse() async throws {
        try await TestGateway.run { gateway in
            let answer = try await gateway.request("GET", "/activity?step=day")
            #expect(answer.status == 422)
            #expect((try answer.json()["errors"] as? [[String: String]])?.first?["field"] == "step")
            #expect(gateway.backend.calls.isEmpty)
        }
    }
}
