import Testing

@Suite("A request can ask for the version that its client has seen", .serialized)
struct PreconditionTests {
    private func status(
        _ method: String, _ path: String, _ body: String = "", if fields: [String], at gateway: TestGateway
    ) async throws -> Int {
        try await gateway.request(
            method, path, headers: ["Content-Type: application/json"] + fields,
            body: body.isEmpty ? nil : Array(body.utf8)
        ).status
    }

    /// Without the quotes.
    private func tag(of path: String, at gateway: TestGateway) async throws -> String {
        try #require(try await gateway.request("GET", path).headers["etag"], "\(path)").replacing("\"", with: "")
    }

    @Test("Preconditions go with every change of what has versions")
    func changes() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let webhook = #"{"url":"https://example.com","secret":"0123456789abcdef"}"#
            try await gateway.send("PUT", "/lists/l", #"{"kind":"user"}"#)
            try await gateway.send("PUT", "/webhooks/desk", webhook)
            let shadow = try await gateway.activateAndShadowModels().shadow
            for (method, path, body, tagged) in [
                ("PUT", "/lists/l", #"{"kind":"user","description":"d"}"#, "/lists/l"),
                ("POST", "/lists/l/entries", #"{"entries":["a"]}"#, "/lists/l"),
                ("PUT", "/lists/l/entries/b", "", "/lists/l"), ("DELETE", "/lists/l/entries/a", "", "/lists/l"),
                ("DELETE", "/lists/l", "", "/lists/l"),
                ("PUT", "/alerts/budget", #"{"alerts_per_day":5}"#, "/alerts/budget"),
                ("PUT", "/webhooks/desk", webhook, "/webhooks/desk"),
                ("DELETE", "/webhooks/desk", "", "/webhooks/desk"),
                ("DELETE", "/models/shadow", "", "/models/\(shadow)"),
                ("DELETE", "/models/\(shadow)", "", "/models/\(shadow)"),
            ] {
                let tag = try await tag(of: tagged, at: gateway)
                // If-Match compares strongly, If-None-Match weakly.
                for (fields, expected) in [
                    (["If-Match: \"999\""], 412), (["If-Match: W/\"\(tag)\""], 412),
                    (["If-None-Match: W/\"\(tag)\""], 412), (["If-Match: *", "If-None-Match: *"], 412),
                    (["If-Match: 3"], 422), (["If-None-Match: \"3"], 422), (["If-Match: \"3\" \"4\""], 422),
                    (["If-Match: \"998\" , W/\"999\",\"x,\"", "If-Match: \"\(tag)\""], 200),
                ] {
                    let found = try await status(method, path, body, if: fields, at: gateway)
                    #expect(found == expected, "\(method) \(path) \(fields)")
                }
            }
        }
    }

    @Test("Rules take a weak tag, and lists of tags")
    func rules() async throws {
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.removeRules()
            for (number, (field, expected)) in [
                ("If-Match: W/\"{tag}\"", 200), ("If-Match: W/\"999\"", 412), ("If-Match: *", 200),
                ("If-Match: \"999\", \"{tag}\"", 200), ("If-Match: \"998\", \"999\"", 412), ("If-None-Match: *", 412),
            ].enumerated() {
                let field = field.replacing("{tag}", with: try await tag(of: "/rules", at: gateway))
                let body = #"{"rules":"rules: [] # \#(number)"}"#
                #expect(try await status("PUT", "/rules", body, if: [field], at: gateway) == expected, "\(field)")
            }
        }
    }

    @Test("What has no ETag is changed only if no tag is asked for")
    func untagged() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let backtest = try #require(try await gateway.request("POST", "/rules/backtest").headers["location"])
            for (method, path, body) in [
                ("DELETE", "/cluster/members/4", ""), ("PUT", "/cluster/maintenance", #"{"enabled":true}"#),
                ("DELETE", backtest, ""),
            ] {
                for (field, expected) in [
                    ("If-Match: \"3\"", 412), ("If-None-Match: *", 412), ("If-Match: *", 200),
                    ("If-None-Match: \"3\"", 200),
                ] {
                    let found = try await status(method, path, body, if: [field], at: gateway)
                    #expect(found == expected, "\(method) \(path) \(field)")
                }
            }
        }
    }

    @Test("A GET gives the ETag, and 304 to a client that has all of the answer")
    func entityTags() async throws {
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.send("PUT", "/lists/l", #"{"kind":"user"}"#)
            let tag = try await tag(of: "/lists/l", at: gateway)
            for (tags, status) in [
                ("\"\(tag)\"", 304), ("\"999\", W/\"\(tag)\"", 304), ("*", 304), ("\"999\"", 200), (tag, 200),
            ] {
                let again = try await gateway.request("GET", "/lists/l", headers: ["If-None-Match: \(tags)"])
                #expect(again.status == status && again.headers["etag"] == "\"\(tag)\"", "\(tags)")
                #expect(again.body.isEmpty == (status == 304))
            }
            // The rules' text has the version alone, the JSON also the hits since.
            for (type, status) in [("application/yaml", 304), ("application/json", 200)] {
                let rules = try await gateway.request(
                    "GET", "/rules", headers: ["Accept: \(type)", "If-None-Match: \"0\""])
                #expect(rules.status == status && rules.headers["etag"] == "\"0\"")
            }
        }
    }
}
