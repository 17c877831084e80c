import Foundation
import Testing

@Suite("Analysts allow customers over HTTPS", .serialized)
struct AllowanceRouteTests {
    private static let rules = """
        {version: 2, fields: {card: id}, counters: {frauds: {by: fields.card, where: label == fraud, within: 90d}}, rules: [\
        {id: stolen, when: counters.frauds > 0, decision: block}, {id: large, when: amount > 900 EUR, decision: review}, \
        {id: embargo, when: country == BR, decision: block}]}
        """

    /// The cards `c1` and `c2` have known frauds.
    private func withStolenCards(_ body: (TestGateway) async throws -> Void) async throws {
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.send("PUT", "/rules", #"{"rules":"\#(Self.rules)"}"#)
            for card in ["c1", "c2"] {
                let id = try await pay(gateway, user: "thief", card: card).id
                try await gateway.send("POST", "/transactions/\(id)/label", #"{"label":"fraud"}"#)
            }
            try await body(gateway)
        }
    }

    /// - Parameter user: nil for a guest.
    private func pay(
        _ gateway: TestGateway, user: String? = "ada", card: String = "c1", _ more: [String: String] = [:]
    ) async throws -> (id: String, decision: String, codes: [String]) {
        var fields = more.mapValues { "\"\($0)\"" }
        fields["user_id"] = user.map { "\"\($0)\"" } ?? "null"
        fields["fields"] = #"{"card":"\#(card)"}"#
        let id = try #require(try await gateway.post(TestGateway.document(fields)).json()["transaction_id"] as? String)
        let stored = try await gateway.get("/transactions/\(id)")
        return (id, stored["decision"] as! String, try stored.objects("reasons").map { $0["code"] as! String })
    }

    @Test("It lifts the reasons that were looked at, and no others", arguments: ["ada", nil])
    func lifts(user: String?) async throws {
        try await withStolenCards { gateway in
            let device = ["device_id": "d1"]
            let path = "/transactions/\(try await pay(gateway, user: user, device).id)/allowance"
            let receipt = try await gateway.send("POST", path, #"{"days":3,"reason":"has called"}"#)
            #expect(receipt["lifted"] as? [String] == ["stolen"])
            let again = try await pay(gateway, user: user, device)
            #expect(again.decision == "approve" && again.codes.contains("customer.allowed"))
            #expect(try await pay(gateway, user: user, card: "c2", device).decision == "block")
            #expect(try await pay(gateway, user: user, ["device_id": "d1", "amount": "120"]).decision == "block")
            #expect(try await pay(gateway, user: user.map { $0 + "m" }, ["device_id": "d2"]).decision == "block")
            #expect(try await gateway.column("reason", of: "allowances", at: "/allowances") == ["has called"])
            for hadOne in [true, false] {
                #expect(try await gateway.send("DELETE", path)["changed"] as? Bool == hadOne)
            }
            #expect(try await pay(gateway, user: user, device).decision == "block")
        }
    }

    @Test("It covers the attempts that the customer has made since, and no earlier one", arguments: ["ada", nil])
    func coversLaterAttempts(user: String?) async throws {
        try await withStolenCards { gateway in
            let large = ["device_id": "d1", "amount": "950"]
            _ = try await pay(gateway, user: user, card: "c2", ["device_id": "d1"])
            let first = try await pay(gateway, user: user, ["device_id": "d1"]).id
            _ = try await pay(gateway, user: user, card: "c3", large)
            _ = try await pay(gateway, user: "bea", card: "c2", ["device_id": "d1"])
            let receipt = try await gateway.send("POST", "/transactions/\(first)/allowance")
            #expect(receipt["lifted"] as? [String] == ["stolen", "large"])
            #expect(try await pay(gateway, user: user, large).decision == "approve")
            #expect(try await pay(gateway, user: user, card: "c2", ["device_id": "d1"]).decision == "block")
        }
    }

    @Test("Its end closes the request that waits for it")
    func endsRequest() async throws {
        try await withStolenCards { gateway in
            try await gateway.send("PUT", "/approvals/setting", #"{"required":true}"#)
            let path = "/transactions/\(try await pay(gateway).id)/allowance"
            try await gateway.send("POST", path)
            #expect(try await gateway.send("DELETE", path)["changed"] as? Bool == true)
            #expect(try await gateway.column("state", of: "requests", at: "/approvals") == ["withdrawn"])
        }
    }

    @Test("Any payment of a guest ends all of that guest's allowances")
    func endsForGuest() async throws {
        try await withStolenCards { gateway in
            let device = ["device_id": "d1"]
            for card in ["c1", "c2"] {
                let id = try await pay(gateway, user: nil, card: card, device).id
                try await gateway.send("POST", "/transactions/\(id)/allowance")
            }
            let later = try await pay(gateway, user: nil, device)
            #expect(later.decision == "approve")
            #expect(try await gateway.send("DELETE", "/transactions/\(later.id)/allowance")["changed"] as? Bool == true)
            #expect(try await gateway.get("/allowances")["total"] as? Int == 0)
        }
    }

    @Test("A guest who was allowed without a device is recognised with one", arguments: ["allowance", "label"])
    func guestGetsDevice(end: String) async throws {
        try await withStolenCards { gateway in
            try await gateway.send("POST", "/transactions/\(try await pay(gateway, user: nil).id)/allowance")
            let later = try await pay(gateway, user: nil, ["device_id": "d1"])
            #expect(later.decision == "approve")
            if end == "label" {
                try await gateway.send("POST", "/transactions/\(later.id)/label", #"{"label":"fraud"}"#)
            } else {
                try await gateway.send("DELETE", "/transactions/\(later.id)/allowance")
            }
            #expect(try await pay(gateway, user: nil).decision == "block")
        }
    }

    @Test("A policy stays, and a second allowance adds to the first")
    func adds() async throws {
        try await withStolenCards { gateway in
            let abroad = ["location": "Recife, BR"]
            let path = "/transactions/\(try await pay(gateway, abroad).id)/allowance"
            #expect(try await gateway.get(path)["kept"] as? [String] == ["embargo"])
            #expect(try await gateway.get("/allowances")["total"] as? Int == 0)
            let first = try await gateway.send("POST", path, #"{"days":30}"#)
            #expect(first["kept"] as? [String] == ["embargo"])
            #expect(try await pay(gateway, abroad).codes.first == "embargo")
            let large = try await pay(gateway, card: "c3", ["amount": "950"]).id
            let second = try await gateway.send("POST", "/transactions/\(large)/allowance")
            #expect(second["until"] as? String == first["until"] as? String)
            #expect(try await pay(gateway, ["amount": "950"]).decision == "approve")
            #expect(
                try await gateway.column("transaction_id", of: "allowances", at: "/allowances?user_id=ada") == [large])
            #expect(try await gateway.request("GET", "/lists/allowances:customer").status == 404)
        }
    }

    @Test(
        "The dismissal of a block allows its customer, until the verdict is taken back",
        arguments: ["assign", "confirm", "label", "case"])
    func follows(doubt: String) async throws {
        try await withStolenCards { gateway in
            let id = try await pay(gateway).id
            let scope = #""alerts":[{"id":"\#(id)","revision":0}]"#
            let answer =
                doubt == "case"
                ? try await gateway.send("POST", "/cases/\(id)/review", #"{"action":"dismiss",\#(scope)}"#)
                : try await gateway.send("POST", "/alerts/\(id)/review", #"{"action":"dismiss"}"#)
            #expect(try answer.object("allowance")["customers"] as? Int == 1)
            #expect(try await pay(gateway).decision == "approve")
            switch doubt {
            case "label": try await gateway.send("DELETE", "/transactions/\(id)/label")
            case "case":
                let later = scope.replacing(":0}", with: ":1}")
                try await gateway.send("POST", "/cases/\(id)/review", #"{"action":"reopen",\#(later)}"#)
            default: try await gateway.send("POST", "/alerts/\(id)/review", #"{"action":"\#(doubt)"}"#)
            }
            #expect(try await pay(gateway).decision == "block")
        }
    }

    @Test("A new fraud of the customer ends it, and can't be allowed", arguments: ["ada", nil])
    func newFraud(user: String?) async throws {
        try await withStolenCards { gateway in
            try await gateway.send("POST", "/transactions/\(try await pay(gateway, user: user).id)/allowance")
            let next = try await pay(gateway, user: user)
            #expect(next.decision == "approve")
            try await gateway.send("POST", "/transactions/\(next.id)/label", #"{"label":"fraud"}"#)
            #expect(try await pay(gateway, user: user).decision == "block")
            #expect(try await gateway.administer("POST", "/transactions/\(next.id)/allowance", "").status == 422)
        }
    }

    @Test("It waits for a second person, and ends with an erasure")
    func fourEyes() async throws {
        try await withStolenCards { gateway in
            try await gateway.send("PUT", "/approvals/setting", #"{"required":true}"#)
            let id = try await pay(gateway).id
            let answer = try await gateway.send("POST", "/alerts/\(id)/review", #"{"action":"dismiss"}"#)
            let request = try #require(try answer.object("allowance")["approval"] as? Int)
            #expect(try await pay(gateway).decision == "block")
            try await gateway.send("POST", "/approvals/\(request)/emergency", #"{"reason":"nobody else is here"}"#)
            #expect(try await pay(gateway).decision == "approve")
            #expect(try await gateway.column("name", of: "lists", at: "/users/ada/export") == ["allowances:customer"])
            try await gateway.send("POST", "/users/ada/erasure")
            #expect(try await pay(gateway).decision == "block")
            #expect(try await gateway.get("/allowances")["total"] as? Int == 0)
        }
    }

    @Test("A guest whom nothing would recognise is refused, and so are 91 days")
    func refusals() async throws {
        try await withStolenCards { gateway in
            let guest =
                try await gateway.post(TestGateway.document(["user_id": "null"])).json()["transaction_id"] as! String
            for (body, field) in [("", "id"), (#"{"days":91}"#, "days")] {
                let response = try await gateway.administer("POST", "/transactions/\(guest)/allowance", body)
                #expect(response.status == 422 && response.text.contains(#""field":"\#(field)""#), "\(response.text)")
            }
        }
    }
}
