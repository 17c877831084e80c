import Coordinator
import Detection
import Foundation
import Ledger
import NodeFixture
import Services
import Testing

@Suite("The alert budget is shown and set over HTTPS", .serialized)
struct AlertBudgetRouteTests {
    private let json = ["Content-Type: application/json"]

    @Test("It is shown with the alerts of the last 24 hours")
    func show() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let rules =
                "rules: [{id: a, when: amount == 1 EUR, decision: review}, {id: b, when: amount == 2 EUR, decision: block}, "
                + "{id: c, when: amount == 3 EUR, points: 0.1}]"
            try await gateway.send("PUT", "/rules", #"{"rules":"\#(rules)"}"#)
            try await gateway.send("PUT", "/alerts/budget", #"{"alerts_per_thousand": 0}"#)
            for amount in ["1", "2", "2", "3", "3", "3", "5"] { try await gateway.pay(["amount": amount]) }
            let answer = try await gateway.get("/alerts/budget")
            #expect(answer["alerts_per_thousand"] as? Double == 0)
            #expect(answer["alerts_per_day"] is NSNull)
            let day = try #require(answer["last_day"] as? [String: Int])
            #expect(day == ["payments": 7, "chosen": 0, "ruled": 1, "blocked": 2, "clear": 0, "held_back": 3])
        }
    }

    @Test("It is set for a thousand payments or a day, or taken away, and its ranking alone or with the limit")
    func set() async throws {
        let steps: [(body: String, limit: AlertLimit?, ranking: AlertRanking)] = [
            (#"{"ranking": "probability", "alerts_per_day": 4}"#, .perDay(4), .probability),
            (#"{"alerts_per_thousand": 2.5}"#, .perThousand(2.5), .probability),
            (#"{"ranking": "expected_loss"}"#, .perThousand(2.5), .expectedLoss),
            (#"{"alerts_per_day": 40}"#, .perDay(40), .expectedLoss), (#"{"thresholds": true}"#, nil, .expectedLoss),
        ]
        try await TestGateway.run(on: .own) { gateway in
            for (body, limit, ranking) in steps {
                try await gateway.send("PUT", "/alerts/budget", body)
                let registry = try await gateway.node.coordinator.control(.linearizable).registry
                #expect(registry.alertLimit == limit && registry.alertRanking == ranking, "\(body)")
            }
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
        try await TestGateway.run(on: .untouched) { gateway in
            let answer = try await gateway.request("PUT", "/alerts/budget", headers: json, body: Array(body.utf8))
            #expect(answer.status == 422)
            let errors = try #require(answer.json()["errors"] as? [[String: Any]])
            #expect(errors.contains { $0["field"] as? String == field })
        }
    }
}
