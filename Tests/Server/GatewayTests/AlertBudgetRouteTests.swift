import Coordinator
import Detection
import Foundation
import Services
import Testing

@Suite("The alert budget is shown and set over HTTPS", .serialized)
struct AlertBudgetRouteTests {
    private let json = ["Content-Type: application/json"]

    @Test("It is shown with the alerts of the last 24 hours")
    func show() async throws {
        try await TestGateway.run { gateway in
            let answer = try await gateway.request("GET", "/alerts/budget").json()
            #expect(answer["alerts_per_thousand"] as? Double == 5)
            #expect(answer["alerts_per_day"] is NSNull)
            let day = try #require(answer["last_day"] as? [String: Int])
            #expect(day == ["payments": 1_000, "chosen": 5, "ruled": 1, "blocked": 2, "clear": 3, "held_back": 4])
        }
    }

    @Test(
        "It is set for a thousand payments or a day, or taken away",
        arguments: [
            (#"{"alerts_per_thousand": 2.5}"#, AlertLimit.perThousand(2.5)), (#"{"alerts_per_day": 40}"#, .perDay(40)),
            (#"{"thresholds": true}"#, nil),
        ])
    func set(body: String, limit: AlertLimit?) async throws {
        try await TestGateway.run { gateway in
            let answer = try await gateway.request("PUT", "/alerts/budget", headers: json, body: Array(body.utf8))
            #expect(answer.status == 200)
            #expect(gateway.backend.calls == [.change(.setAlertLimit(limit))])
        }
    }

    @Test func `Its ranking is set alone, or with the limit`() async throws {
        try await TestGateway.run { gateway in
            for body in [#"{"ranking": "expected_loss"}"#, #"{"ranking": "probability", "alerts_per_day": 4}"#] {
                _ = try await gateway.request("PUT", "/alerts/budget", headers: json, body: Array(body.utf8))
            }
            let both = DetectionChange.setAlertLimit(.perDay(4), ranking: .probability)
            #expect(gateway.backend.calls == [.change(.setAlertRanking(.expectedLoss)), .change(both)])
        }
    }

    @Test(
        "What is no budget is refused with the field's name",
        arguments: [
            (#"{}"#, "alerts_per_thousand"), (#"{"alerts_per_thousand": 1001}"#, "alerts_per_thousand"),
            (#"{"alerts_per_day": "5"}"#, "alerts_per_day"), (#"{"alerts_per_day": -1}"#, "alerts_per_day"),
            (#"{"alerts_per_day": 5, "thresholds": true}"#, "alerts_per_thousand"), (#"{"alerts": 5}"#, "alerts"),
            (#"{"ranking": "amount"}"#, "ranking"),
        ])
    func refuse(body: String, field: String) async throws {
        try await TestGateway.run { gateway in
            let answer = try await gateway.request("PUT", "/alerts/budget", headers: json, body: Array(body.utf8))
            #expect(answer.status == 422)
            let errors = try #require(answer.json()["errors"] as? [[String: Any]])
            #expect(errors.contains { $0["field"] as? String == field })
            #expect(gateway.backend.calls.isEmpty)
        }
    }
}
