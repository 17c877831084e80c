import Testing

@Suite struct `A mailbox` {
    private func decisions(_ gateway: TestGateway, _ addresses: String...) async throws -> [String] {
        let lines = addresses.map { TestGateway.document(["user_id": "null", "fields": #"{"email":"\#($0)"}"#]) }
        let response = try await gateway.postBatch(lines.joined(separator: "\n"), headers: ["Prefer: wait"])
        return try response.json().objects("results").map { $0["decision"] as! String }
    }

    @Test func `is blocked in all its spellings, until the last of its blocks is lifted`() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let rules =
                "{fields: {email: email}, lists: {bad: email}, rules: [{id: bad, when: fields.email in list bad, decision: block}]}"
            try await gateway.send("PUT", "/rules", #"{"rules":"\#(rules)"}"#)
            try await gateway.send("PUT", "/lists/bad", #"{"kind":"email","entries":["m.allory+a@gmail.com"]}"#)
            for value in ["eve+1@example.org", "eve+2@example.org"] {
                try await gateway.send(
                    "POST", "/blocks", #"{"kind":"fields.email","value":"\#(value)","reason":"r","days":1}"#)
            }
            #expect(
                try await decisions(gateway, "Eve+3@example.org", "mallory+b@gmail.com", "e.ve@example.org") == [
                    "block", "block", "approve",
                ])
            let ids = try await gateway.column("id", of: "blocks", at: "/blocks?contains=eve%2B9@example.org")
            try #require(ids.count == 2)
            for (id, decision) in zip(ids, ["block", "approve"]) {
                try await gateway.send("DELETE", "/blocks/\(id)")
                #expect(try await decisions(gateway, "eve@example.org") == [decision])
            }
        }
    }
}
