import Security
import Testing

@Suite(.serialized) struct `What is said about a stored payment` {
    private static let id = "txn_01M81SQC8H8X8K5QQMCF2Z6QTR"

    @Test(
        arguments: [
            (#""provider_reference":17,"fields":{"cvc":"fail","eci":5,"tds":true,"avs":null}"#, nil),
            (#""provider_reference":"","outcome_code":"","fields":[]"#, nil),
            (#""provider_reference":"\#(id)""#, "provider_reference"),
            (#""provider_reference":"\#(String(repeating: "x", count: 129))""#, nil),
            (#""fields":{"a":{}}"#, nil), (#""fields":{"a":{"b":1}}"#, "fields.a"),
            (#""fields":{"a b":1}"#, "fields.a b"),
            (#""fields":{"a":1,"a":2}"#, "fields.a"), (#""fields":"a""#, "fields"),
        ] as [(String, String?)])
    func `has details in the form that a payment has`(members: String, wrong: String?) async throws {
        try await TestGateway.run { gateway in
            let id = try await gateway.pay()
            let response = try await gateway.administer(
                "POST", "/transactions/\(id)/outcome", #"{"outcome":"declined",\#(members)}"#)
            // One field that can't be used only gets a warning.
            #expect(response.status == (wrong == nil || wrong!.hasPrefix("fields.") ? 200 : 422))
            #expect(response.text.contains("\"\(wrong ?? "accepted")\""))
        }
    }

    @Test(arguments: [AccessRole.ingest, .analyst, .operator], ["review:tester", "review:ada"])
    func `is a verdict only in an analyst's own name`(role: AccessRole, source: String) async throws {
        let isAllowed = role != .ingest && source == "review:tester"
        let label = #""label":"fraud","source":"\#(source)""#
        try await TestGateway.run { gateway in
            let id = try await gateway.pay()
            let single = try await gateway.request(
                "POST", "/transactions/\(id)/label", headers: ["Content-Type: application/json"],
                body: Array("{\(label)}".utf8), token: .roles([role]))
            #expect(single.status == (isAllowed ? 200 : 422))
            let batch = try await gateway.request(
                "POST", "/labels", headers: ["Content-Type: application/x-ndjson"],
                body: Array(#"{"transaction_id":"\#(id)",\#(label)}"#.utf8), token: .roles([role]))
            #expect(batch.status == 200 && batch.text.contains("own verdict") != isAllowed)
        }
    }
}
