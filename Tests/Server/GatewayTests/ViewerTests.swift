import API
import Coordinator
import Detection
import Foundation
import Ledger
import LedgerStore
import Security
import Services
import Synchronization
import Testing

@Suite("A viewer reads without personal data", .serialized)
struct ViewerTests {
    private static let personal = ["customer-7", "phone-7", "192.0.2.7", "Berlin", "called her", "ada@example.org"]

    @Test("Payments and alerts have none of it, and keep the rest")
    func masks() async throws {
        let id = AlertRouteTests.id
        var payment = TransactionView(
            id: id,
            transaction: Transaction(
                userID: "customer-7", amount: try AlertRouteTests.alert().transaction.transaction.amount,
                merchant: "Bakery", location: "Berlin, DE", deviceID: "phone-7", ip: "192.0.2.7",
                occurredAtMicroseconds: 1), acceptedAtMicroseconds: 1, logIndex: 1,
            decision: ScoredDecision(
                decision: .review, score: 0.5,
                reasons: Array(#"[{"code":"far_away","text":"\"Berlin\" is new","points":0.125}]"#.utf8)))
        payment.transaction.fields = OwnFields([OwnFields.Field("email", "ada@example.org")])
        let alert = AlertView(
            position: AlertRouteTests.position, createdAtMicroseconds: 1, userKey: 7, standing: .new,
            transaction: payment)
        let review = AlertReview(
            revision: 1, reviewedAt: "2025-11-22T13:45:00Z", author: "ada", action: "note", state: "open",
            assignee: nil, note: "called her", logIndex: 2)
        try await TestGateway.run { [payment] (gateway: TestGateway) async throws -> Void in
            gateway.backend.state.withLock {
                $0.transactions[id] = payment
                $0.page = Page([payment], next: nil)
                $0.alerts = Page([alert], next: nil)
                $0.histories[id] = (alert, [review])
            }
            for path in ["/transactions", "/transactions/\(id)", "/alerts", "/alerts/\(id)"] {
                let text = try await gateway.request("GET", path, token: .roles([.viewer, .ingest])).text
                #expect(Self.personal.filter { text.contains($0) } == [], "\(path)")
                for kept in ["Bakery", "42.50", "email", #"[{"code":"far_away","points":0.125,"text":"***"}]"#] {
                    #expect(text.contains(kept), "\(path)")
                }
            }
            let whole = try await gateway.request("GET", "/alerts/\(id)", token: .roles([.analyst])).text
            #expect(Self.personal.allSatisfy { whole.contains($0) })
        }
    }

    @Test("The other party of a transfer or a payout is hidden", arguments: [nil, "payout", "incoming"])
    func otherParty(kind: String?) async throws {
        var payment = try AlertRouteTests.alert().transaction
        payment.transaction.kind = kind
        payment.transaction.channel = kind == nil ? "transfer" : nil
        payment.transaction.merchant = "Grace Hopper"
        payment.transaction.merchantID = "customer-8"
        try await TestGateway.run { [payment] (gateway: TestGateway) async throws -> Void in
            gateway.backend.state.withLock { $0.transactions[payment.id] = payment }
            let path = "/transactions/\(payment.id)"
            let masked = try await gateway.request("GET", path, token: .roles([.viewer])).text
            #expect(masked.contains(#""merchant":"***""#) && !masked.contains("customer-8"))
            let whole = try await gateway.request("GET", path, token: .roles([.analyst])).text
            #expect(whole.contains("Grace Hopper") && whole.contains("customer-8"))
        }
    }

    @Test(
        "A search by a payee is refused, and one by a shop that also pays out is not",
        arguments: [
            "/transactions?merchant=m", "/transactions?merchant_id=m", "/alerts?merchant=m", "/cases?merchant=m",
        ])
    func searchByPayee(target: String) async throws {
        let purchase = try AlertRouteTests.alert().transaction
        var payout = purchase
        payout.transaction.kind = "payout"
        try await TestGateway.run { [payout] (gateway: TestGateway) async throws -> Void in
            gateway.backend.state.withLock { $0.page = Page([payout], next: nil) }
            let refusal = try await gateway.request("GET", target, token: .roles([.viewer]))
            #expect(refusal.status == 403 && refusal.text.contains("a search by a payee"))
            let usual = try await gateway.request("GET", target, token: .roles([.analyst])).status
            #expect(usual != 403)
            gateway.backend.state.withLock { $0.page = Page([payout, purchase], next: nil) }
            #expect(try await gateway.request("GET", target, token: .roles([.viewer])).status == usual)
        }
    }

    @Test("A search by it is refused")
    func searches() async throws {
        try await TestGateway.run { gateway in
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
