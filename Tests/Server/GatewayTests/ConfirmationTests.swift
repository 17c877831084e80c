import Basics
import Foundation
import Testing

@Suite struct `A change that nobody has confirmed` {
    private static let json = "Content-Type: application/json"

    /// Twenty customers in Germany have paid 42.50 EUR, 60 days ago.
    private func withPayments(_ body: (TestGateway) async throws -> Void) async throws {
        try await TestGateway.run(on: .own) { gateway in
            let time = RFC3339.text(wallClockMicroseconds() - 60 * 86_400_000_000)
            let lines = (1...20).map { TestGateway.document(["user_id": "\($0)", "occurred_at": "\"\(time)\""]) }
            try #require(try await gateway.postBatch(lines.joined(separator: "\n")).status == 202)
            try await body(gateway)
        }
    }

    private static func rules(_ rule: String) -> String { #"{"rules":"rules: [{id: r, \#(rule)}]"}"# }

    @Test func `is refused if it is drastic, and made once it is confirmed`() async throws {
        try await withPayments { gateway in
            let changes = [
                ("/lists/blocked_countries", #"{"kind":"country","entries":["DE"]}"#, "stops 20 and blocks 20"),
                ("/rules", Self.rules("when: amount < 0, decision: review"), "This is a drastic change"),
                ("/rates", #"{"overrides":{"JPY":0.006}}"#, "upside down"),
                ("/retention", #"{"days":40}"#, "would delete 20 payments"),
            ]
            for (path, body, words) in changes {
                let before = try await gateway.request("GET", path).text
                let refusal = try await gateway.administer("PUT", path, body)
                #expect(refusal.status == 409 && refusal.text.contains("problem:confirmation-needed"), "\(path)")
                #expect(refusal.text.contains(words) && refusal.text.contains("Redoubt-Confirm: true"))
                #expect((try refusal.json()["trial"] != nil) == (path != "/retention"))
                #expect(try await gateway.request("GET", path).text == before)
                let made = try await gateway.request(
                    "PUT", path, headers: [Self.json, "Redoubt-Confirm: true"], body: Array(body.utf8))
                #expect(try made.json()["changed"] as? Bool == true)
            }
        }
    }

    @Test func `counts the attempts of a guest without a device as one customer's`() async throws {
        try await withPayments { gateway in
            let attempt = TestGateway.document(["user_id": "null", "merchant": #""Gold""#, "fields": #"{"card":"c"}"#])
            _ = try await gateway.postBatch(Array(repeating: attempt, count: 6).joined(separator: "\n"))
            let made = try await gateway.send(
                "PUT", "/lists/blocked_merchants", #"{"kind":"merchant","entries":["Gold"]}"#)
            #expect(try made.object("trial")["stricter"] as? Int == 6)
        }
    }

    @Test func `is made if it is harmless, and not if it trusts everybody`() async throws {
        try await withPayments { gateway in
            let harmless = try await gateway.send("PUT", "/rules", Self.rules("when: amount > 50 EUR, decision: block"))
            #expect(try harmless.object("trial")["payments"] as? Int == 20)
            try await gateway.send("PUT", "/retention", #"{"days":400}"#)
            let trusting = Self.rules("when: amount > 0, decision: approve")
            #expect(try await gateway.administer("PUT", "/rules", trusting).status == 409)
        }
    }

    @Test func `is made if it stops one customer, however many of the payments are theirs`() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let users = Array(repeating: "eve", count: 6) + ["ada", "bob"]
            let lines = users.map { TestGateway.document(["user_id": "\"\($0)\""]) }
            try #require(try await gateway.postBatch(lines.joined(separator: "\n")).status == 202)
            try await gateway.send("PUT", "/lists/blocked_users", #"{"kind":"user","entries":["eve"]}"#)
            let others = #"{"kind":"user","entries":["eve","ada","bob"]}"#
            #expect(try await gateway.administer("PUT", "/lists/blocked_users", others).status == 409)
        }
    }

    @Test func `is refused if it leaves no rule, or little of a list, although no payment shows it`() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let list = "/lists/blocked_users"
            try await gateway.send("PUT", list, #"{"kind":"user","entries":["a","b","c","d","e","f"]}"#)
            let changes = [
                ("PUT", "/rules", #"{"rules":"rules: []"}"#, "no rule would decide any more"),
                ("PUT", list, #"{"kind":"user","entries":["g"]}"#, "has 6 entries, and would have 1"),
            ]
            for (method, path, body, words) in changes {
                let refusal = try await gateway.administer(method, path, body)
                #expect(refusal.status == 409 && refusal.text.contains(words), "\(refusal.text)")
            }
            #expect(try await gateway.request("DELETE", list).status == 409)
        }
    }

    @Test func `does not undo what a colleague has added since the text was read`() async throws {
        try await TestGateway.run(on: .own) { gateway in
            func put(_ text: String) async throws -> TestResponse {
                try await gateway.request(
                    "PUT", "/rules", headers: ["Content-Type: application/yaml"], body: Array(text.utf8))
            }
            let read = try await gateway.request("GET", "/rules", headers: ["Accept: application/yaml"]).text
            #expect(try await put(read).json()["changed"] as? Bool == false)
            let theirs = read + "\n  - {id: theirs, when: country == KP, decision: block}"
            let mine = "\n  - {id: mine, when: hour == 3, points: 0.1}"
            #expect(try await put(theirs).status == 200)
            let refusal = try await put(read + mine)
            #expect(refusal.status == 412 && refusal.text.contains("changed in rule theirs"))
            #expect(try await put(theirs + mine).json()["version"] as? Int == 2)
        }
    }

    @Test func `asks nobody for an approval, and the approver of a confirmed one sees its trial`() async throws {
        try await withPayments { gateway in
            try await gateway.send("PUT", "/approvals/setting", #"{"required":true}"#)
            let body = Self.rules("when: amount > 0, decision: block")
            #expect(try await gateway.administer("PUT", "/rules", body).status == 409)
            let asked = try await gateway.request(
                "PUT", "/rules", headers: [Self.json, "Redoubt-Confirm: true"], body: Array(body.utf8))
            #expect(asked.status == 202)
            let trial = try await gateway.get("/approvals/1").object("trial")
            #expect(try trial["drastic"] as? Bool == true && trial.object("with_change")["blocked"] as? Int == 20)
        }
    }
}
