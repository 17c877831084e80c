import API
import Coordinator
import Detection
import Foundation
import Ledger
import LedgerStore
import Security
import Services
import Testing

@Suite("A viewer reads without personal data", .serialized)
struct ViewerTests {
    private static let personal = ["customer-7", "phone-7", "192.0.2.7", "Berlin", "called her", "ada@example.org"]

    @Test("Payments and alerts have none of it, and keep the rest")
    func masks() async throws {
        try await TestGateway.run(on: .own) { (gateway: TestGateway) async throws -> Void in
            let rules =
                "rules: [{id: far_away, when: amount > 1 EUR, decision: review, points: 0.125, reason: Berlin is new}]"
            try await gateway.send("PUT", "/rules", #"{"rules":"\#(rules)"}"#)
            let payment = TestGateway.document([
                "user_id": #""customer-7""#, "device_id": #""phone-7""#, "ip": #""192.0.2.7""#,
                "fields": #"{"email":"ada@example.org"}"#,
            ])
            let id = try #require(try await gateway.post(payment).json()["transaction_id"] as? String)
            try await gateway.send("POST", "/alerts/\(id)/review", #"{"action":"note","note":"called her"}"#)
            for path in ["/transactions", "/transactions/\(id)", "/alerts", "/alerts/\(id)"] {
                let text = try await gateway.request("GET", path, token: .roles([.viewer, .ingest])).text
                #expect(Self.personal.filter { text.contains($0) } == [], "\(path)")
                for kept in ["Bakery", "42.50", "email", #"{"code":"far_away","points":0.125,"text":"***"}"#] {
                    #expect(text.contains(kept), "\(path)")
                }
            }
            let whole = try await gateway.request("GET", "/alerts/\(id)", token: .roles([.analyst])).text
            #expect(Self.personal.allSatisfy { whole.contains($0) })
        }
    }

    @Test(
        "The other party of a transfer or a payout is hidden", arguments: [nil, "payout", "incoming", "account_change"])
    func otherParty(kind: String?) async throws {
        var payment = ["merchant": "Grace Hopper", "merchant_id": "customer-8"]
        payment["kind"] = kind
        payment["channel"] = kind == nil ? "transfer" : nil
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            let path = "/transactions/\(try await gateway.pay(payment))"
            let masked = try await gateway.request("GET", path, token: .roles([.viewer])).text
            #expect(masked.contains(#""merchant":"***""#) && !masked.contains("customer-8"))
            let whole = try await gateway.request("GET", path, token: .roles([.analyst])).text
            #expect(whole.contains("Grace Hopper") && whole.contains("customer-8"))
        }
    }

    @Test(
        "A search by a payee is refused, and one by a seller leaves out transfers and payouts",
        arguments: [
            "/transactions?merchant=m", "/transactions?merchant_id=m", "/alerts?merchant=m", "/cases?merchant=m",
            "/merchants/m/profile",
        ])
    func searchByPayee(target: String) async throws {
        try await TestGateway.run(on: .own) { (gateway: TestGateway) async throws -> Void in
            try await gateway.alertOnLargePayments()
            try await gateway.pay(["merchant": "m", "merchant_id": "m", "kind": "payout", "amount": "500"])
            try await gateway.pay(["merchant": "m", "merchant_id": "m", "channel": "transfer"])
            let refusal = try await gateway.request("GET", target, token: .roles([.viewer]))
            #expect(refusal.status == 403 && refusal.text.contains("a payee"))
            #expect(try await gateway.request("GET", target, token: .roles([.analyst])).status == 200)
            try await gateway.pay(["merchant": "m", "merchant_id": "m"])
            let mixed = try await gateway.request("GET", target, token: .roles([.viewer]))
            #expect(mixed.status == (target.hasSuffix("/profile") ? 403 : 200))
            #expect(!mixed.text.contains(#""merchant":"***""#))
        }
    }

    @Test("A search by it is refused")
    func searches() async throws {
        try await TestGateway.run(on: .untouched) { gateway in
            for target in [
                "/transactions?user_id=u", "/transactions?device_id=d", "/transactions?ip=192.0.2.7",
                "/transactions?contains=u", "/transactions?country=DE", "/transactions?field=card:1",
                "/alerts?user%5Fid=u", "/lists?contains=u",
            ] {
                let refusal = try await gateway.request("GET", target, token: .roles([.viewer]))
                #expect(refusal.status == 403, "\(target)")
                #expect(try await gateway.request("GET", target, token: .roles([.analyst])).status == 200, "\(target)")
            }
            #expect(try await gateway.request("GET", "/alerts?merchant=m", token: .roles([.viewer])).status == 200)
        }
    }
}
