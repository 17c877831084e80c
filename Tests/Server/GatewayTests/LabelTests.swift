import Coordinator
import Detection
import Foundation
import Gateway
import Ledger
import NodeFixture
import Raft
import Security
import Services
import Testing

@Suite("Labels reach the detection engine, each for itself", .serialized)
struct LabelTests {
    private static let id = "txn_01M81SQC8H8X8K5QQMCF2Z6QTR"

    /// Runs `body` against a node that has the payment `id`.
    private func withPayment(_ body: (TestGateway) async throws -> Void) async throws {
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.pay(["transaction_id": Self.id])
            try await body(gateway)
        }
    }

    private func label(_ gateway: TestGateway, _ body: String, id: String = id) async throws -> TestResponse {
        try await gateway.administer("POST", "/transactions/\(id)/label", body)
    }

    private func labels(_ gateway: TestGateway, _ lines: [String]) async throws -> TestResponse {
        try await gateway.request(
            "POST", "/labels", headers: ["Content-Type: application/x-ndjson"],
            body: Array(lines.joined(separator: "\n").utf8), token: .roles([.analyst]))
    }

    @Test("A label has the bounds in time that a payment has")
    func future() async throws {
        try await TestGateway.run(on: .untouched) { gateway in
            let response = try await label(gateway, #"{"label":"fraud","labelled_at":"2162-11-22T13:45:00Z"}"#)
            #expect(response.status == 422 && response.text.contains("labelled_at"))
        }
    }

    @Test("A label is taken with its time and source")
    func single() async throws {
        try await withPayment { gateway in
            let body = #"{"label":"fraud","labelled_at":"2025-11-22T13:45:00.25Z","source":"chargeback"}"#
            let response = try await label(gateway, body)
            #expect(response.status == 200)
            let index = gateway.node.lastIndex.rawValue
            #expect(response.text == #"{"log_index":\#(index),"status":"accepted","transaction_id":"\#(Self.id)"}"#)
            let stored = try await gateway.get("/transactions/\(Self.id)").object("label")
            #expect(
                ["label", "source", "labelled_at"].map { stored[$0] as? String } == [
                    "fraud", "chargeback", "2025-11-22T13:45:00.250000Z",
                ])
        }
    }

    @Test("A repeated or changed label is reported as such")
    func repeated() async throws {
        try await withPayment { gateway in
            var statuses: [String] = []
            for verdict in ["legitimate", "legitimate", "fraud"] {
                let answer = try await label(gateway, #"{"label":"\#(verdict)"}"#).json()
                statuses.append(try #require(answer["status"] as? String))
            }
            #expect(statuses == ["accepted", "unchanged", "changed"])
        }
    }

    @Test("A label of no transaction is a 404")
    func unknown() async throws {
        try await TestGateway.run { gateway in
            let response = try await label(gateway, #"{"label":"fraud"}"#)
            #expect(response.status == 404)
            _ = try response.problem("not-found")
            #expect(try await label(gateway, #"{"label":"fraud"}"#, id: "txn_1").status == 404)
        }
    }

    @Test("Faults of a label are listed by field")
    func faults() async throws {
        try await TestGateway.run(on: .untouched) { gateway in
            let response = try await label(
                gateway, #"{"label":"maybe","labelled_at":"yesterday","source":"","note":1}"#)
            #expect(response.status == 422)
            let faults = try response.faults("invalid-fields")
            #expect(faults.keys.sorted() == ["label", "labelled_at", "note", "source"])
            #expect(faults["label"] == "must be \"fraud\" or \"legitimate\"")
            #expect(try await label(gateway, "{}").faults("invalid-fields") == ["label": "is required"])
        }
    }

    @Test("Of many labels each has its outcome, and a bad line costs no other")
    func lines() async throws {
        try await withPayment { gateway in
            let response = try await labels(
                gateway,
                [
                    #"{"transaction_id":"\#(Self.id)","label":"fraud"}"#, "", "{oops",
                    #"{"transaction_id":"\#(TestGateway.unknownID)","label":"legitimate","source":"review"}"#,
                    #"{"transaction_id":"txn_1","label":"fraud"}"#,
                    #"{"transaction_id":"\#(Self.id)","label":"legitimate"}"#,
                ])
            #expect(response.status == 200)
            let answer = try response.json()
            for (name, count) in ["accepted": 1, "changed": 1, "unchanged": 0, "unknown": 1, "invalid": 2] {
                #expect(answer[name] as? Int == count, "\(name)")
            }
            let results = try #require(answer["results"] as? [[String: Any]])
            #expect(results.map { $0["line"] as? Int } == [1, 3, 4, 5, 6])
            let statuses = results.map { $0["status"] as? String }
            #expect(statuses == ["accepted", "invalid", "unknown_transaction", "invalid", "changed"])
            let fault = try #require((results[3]["errors"] as? [[String: Any]])?.first)
            #expect(fault["field"] as? String == "transaction_id")
            let syntax = try #require((results[1]["errors"] as? [[String: Any]])?.first)
            #expect((syntax["detail"] as? String)?.hasPrefix("not JSON at byte 1") == true)
        }
    }

    @Test("More labels than one log entry takes go in parts, in order")
    func parts() async throws {
        try await withPayment { gateway in
            let line = #"{"transaction_id":"\#(Self.id)","label":"fraud"}"#
            let response = try await labels(
                gateway, Array(repeating: line, count: LabelService.labelsPerRequest + 1))
            #expect(response.status == 200)
            #expect(try response.json()["unchanged"] as? Int == LabelService.labelsPerRequest)
        }
    }

    @Test("A body without a label, and one with too many, are refused")
    func bounds() async throws {
        try await TestGateway.run(on: .untouched) {
            $0.maxBatchLines = 2
        } _: { (gateway: TestGateway) async throws -> Void in
            #expect(try await labels(gateway, [" ", ""]).status == 400)
            #expect(try await labels(gateway, ["{}", "{}", "{}"]).status == 413)
            #expect(try await labels(gateway, ["{}", "{}"]).status == 200)
        }
    }

    @Test("An unknown outcome is reported as such, with the advice that a repetition is safe")
    func outcomeUnknown() async throws {
        try await withPayment { gateway in
            gateway.node.loseProposals()
            let response = try await label(gateway, #"{"label":"fraud"}"#)
            #expect(response.status == 503)
            let detail = try response.problem("outcome-unknown")["detail"] as? String
            #expect(detail?.contains("Repeat the request") == true)
        }
    }

    @Test("Labels are counted in the metrics by verdict and outcome")
    func metrics() async throws {
        try await withPayment { gateway in
            _ = try await labels(gateway, [#"{"transaction_id":"\#(Self.id)","label":"fraud"}"#, "x"])
            let text = try await gateway.request("GET", "/metrics").text
            #expect(text.contains(#"redoubt_labels_total{outcome="accepted",verdict="fraud"} 1"#))
            #expect(text.contains(#"redoubt_labels_total{outcome="invalid",verdict="none"} 1"#))
        }
    }

    @Test("Profiles are read by names with any characters")
    func profiles() async throws {
        try await TestGateway.run { gateway in
            try await gateway.pay(["user_id": "a/b c", "merchant": "Café"])
            #expect(try await gateway.get("/users/a%2Fb%20c/profile")["user_id"] as? String == "a/b c")
            #expect(try await gateway.get("/merchants/Caf%C3%A9/profile")["merchant"] as? String == "Café")
            for path in ["/users/nobody/profile", "/merchants/nobody/profile", "/users/%FF/profile", "/users//profile"]
            {
                #expect(try await gateway.request("GET", path).status == 404, "\(path)")
            }
        }
    }
}
