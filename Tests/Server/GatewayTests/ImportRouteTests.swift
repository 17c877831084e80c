import Coordinator
import Gateway
import Ledger
import Testing

@Suite("The body of an import", .serialized)
struct ImportRouteTests {
    private static let id = #""transaction_id":"txn_01M81SQC8H8X8K5QQMCF2Z6QTR""#
    private static let content = #""user_id":"ada","amount":1,"currency":"EUR","merchant":"m","location":"Berlin""#
    private static let time = #""2024-01-01T00:00:00Z""#
    private static let payment = #"{\#(id),\#(content),"occurred_at":\#(time)}"#

    private func post(_ gateway: TestGateway, _ lines: [String], to path: String = "/import") async throws
        -> TestResponse
    {
        try await gateway.request(
            "POST", path, headers: ["Content-Type: application/x-ndjson"],
            body: Array(lines.joined(separator: "\n").utf8))
    }

    @Test("Labels keep their places among the payments, whichever field comes first")
    func order() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let labels = [
                #"{"label":"fraud",\#(Self.id),"labelled_at":\#(Self.time)}"#,
                #"{\#(Self.id), "labelled_at":\#(Self.time), "label":"legitimate"}"#,
            ]
            let response = try await post(gateway, [labels[0], Self.payment, Self.payment, labels[1], Self.payment])
            #expect(response.status == 200)
            // The first label comes before its payment.
            let receipt = try response.json()
            #expect(["payments", "duplicates", "labels"].map { receipt[$0] as? Int } == [1, 2, 1])
            let stored = try await gateway.get("/transactions/txn_01M81SQC8H8X8K5QQMCF2Z6QTR")
            #expect(try stored.object("label")["label"] as? String == "legitimate")
        }
    }

    @Test("A search for matches names the line and the field of each fault")
    func matches() async throws {
        try await TestGateway.run(on: .untouched) { gateway in
            let (path, id) = ("/import/matches", #""txn_01M81SQC8H8X8K5QQMCF2Z6QTR""#)
            let least = #""transaction_ids":[\#(id)],"occurred_at":\#(Self.time)"#
            let full = #"{\#(least),"reference":7,"user_id":"ada","amount":1.5,"currency":"EUR","kind":"refund"}"#
            let named = #"{"reference":"r","occurred_at":\#(Self.time)}"#
            let answer = try await post(gateway, [full, "{\(least)}", named], to: path)
            #expect(answer.text.hasPrefix(#"{"known":[],"taken_references":[]}"#))
            let nine = [String](repeating: id, count: 9).joined(separator: ",")
            for (line, field) in [
                (full.replacing(id, with: ""), "transaction_ids"), (full.replacing(id, with: nine), "transaction_ids"),
                (full.replacing(id, with: "7"), "transaction_ids"), (full.replacing("EUR", with: "JPY"), "amount"),
                (full.replacing(Self.time, with: "null"), "occurred_at"), (full.replacing("refund", with: "x"), "kind"),
                (#"{"occurred_at":\#(Self.time)}"#, "transaction_ids"),
                (#"{\#(least),"amount":"1"}"#, "currency"), (#"{\#(least),"merchant":"m"}"#, "merchant"),
            ] {
                let response = try await post(gateway, [full, line], to: path)
                #expect(response.status == 422 && response.text.contains(#""field":"\#(field)""#), "\(response.text)")
                #expect(response.text.contains(#""line":2"#))
            }
        }
    }

    @Test("A line without its id or its time refuses all lines, and so do too many")
    func refusals() async throws {
        try await TestGateway.run(on: .untouched) { gateway in
            for (line, field) in [
                (#"{\#(Self.id),\#(Self.content)}"#, "occurred_at"),
                (#"{\#(Self.content),"occurred_at":\#(Self.time)}"#, "transaction_id"),
                (#"{"label":"fraud",\#(Self.id)}"#, "labelled_at"),
            ] {
                let response = try await post(gateway, [Self.payment, line])
                #expect(response.status == 422 && response.text.contains(#""field":"\#(field)""#), "\(response.text)")
                #expect(response.text.contains(#""line":2"#))
            }
            let many = [String](repeating: Self.payment, count: ProposedImport.maximumRows + 1)
            #expect(try await post(gateway, many).status == 413)
        }
    }
}
