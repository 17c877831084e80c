import Testing

@Suite struct `A card number in a payment` {
    private static let number = "5555555555554444"

    private func pay(_ gateway: TestGateway, _ reference: String, _ fields: String) async throws -> [String: Any] {
        let document = TestGateway.document(["reference": #""\#(reference)""#, "fields": fields])
        return try await gateway.postBatch(document, headers: ["Prefer: wait"]).json().objects("results")[0]
    }

    @Test func `is in no answer, and is still found and blocked by its digits`() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let fields = #"{"card":\#(Self.number),"cvc":"737","memo":"paid with 5555 5555 5555 4444"}"#
            let warnings = try await pay(gateway, "a", fields).objects("warnings").map { $0["field"] as? String }
            #expect(warnings == ["fields.card", "fields.cvc", "fields.memo"])
            #expect(try await pay(gateway, "a", fields)["duplicate"] as? Bool == true)
            try await gateway.send(
                "POST", "/transactions/a/outcome", #"{"outcome":"authorised","fields":{"pan":"\#(Self.number)"}}"#)
            try await gateway.send(
                "POST", "/blocks", #"{"kind":"fields.card","value":"\#(Self.number)","reason":"cvv 737","days":1}"#)
            #expect(try await pay(gateway, "b", fields)["decision"] as? String == "block")

            for field in ["card", "pan"] {
                let found = try await gateway.column(
                    "reference", of: "transactions", at: "/transactions?field=\(field):\(Self.number)")
                #expect(found == (field == "card" ? ["b", "a"] : ["a"]))
            }
            for target in ["/transactions", "/blocks"] {
                let text = try await gateway.administer("GET", target, "").text
                #expect(text.contains("555555******4444~") && !text.contains(Self.number))
                #expect(!text.contains("5555 5555") && !text.contains(#"737""#))
            }
        }
    }

    @Test func `that is its reference stays, because the sender finds the payment by it`() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let answer = try await pay(gateway, Self.number, "{}")
            #expect(answer["warnings"] == nil)
            #expect(try await gateway.get("/transactions/\(Self.number)")["reference"] as? String == Self.number)
        }
    }
}
