import Gateway
import HTTPSClient
import Ledger
import NIOCore
import NodeFixture
import Security
import Services
import Testing

/// These tests ask every route that reads, in every way that can name a person, so they cover new routes by themselves.
@Suite("No route gives a person away", .serialized)
struct PersonalRouteTests {
    private static let payee = "payee-8"
    private static let payeeName = "Grace Hopper"
    /// What only the payee's own payment has.
    private static let ownValues = ["phone-8", "192.0.2.88", "grace@example.org"]

    private struct Answer {
        let target: String
        let status: Int
        let text: String
        /// The customers in the request's audit record.
        let audited: [UInt64]

        /// An answer may repeat what it was asked for.
        func reveals(_ value: String) -> Bool {
            text.contains(value) && !target.replacing("%20", with: " ").contains(value)
        }

        var namesPayee: Bool { target.contains(PersonalRouteTests.payee) || target.contains("Hopper") }
    }

    /// The payee pays once, and receives a transfer that is a fraud and a payout. All three have alerts. Returns their ids.
    private func populate(_ gateway: TestGateway) async throws -> [String] {
        try await gateway.alertOnLargePayments()
        let own = TestGateway.document([
            "user_id": "\"\(Self.payee)\"", "amount": "500", "device_id": #""phone-8""#, "ip": #""192.0.2.88""#,
            "fields": #"{"email":"grace@example.org"}"#,
        ])
        var ids = [try #require(try await gateway.post(own).json()["transaction_id"] as? String)]
        for kind in [["channel": "transfer"], ["kind": "payout"]] {
            let event = ["user_id": "sender-7", "amount": "500", "merchant": Self.payeeName, "merchant_id": Self.payee]
            ids.append(try await gateway.pay(event.merging(kind) { first, _ in first }))
        }
        try await gateway.send("POST", "/transactions/\(ids[1])/label", #"{"label":"fraud"}"#)
        return ids
    }

    /// The stream never ends, and takes an analyst.
    private func walk(_ gateway: TestGateway, as role: AccessRole, ids: [String]) async throws -> [Answer] {
        let client = try HTTPSClient(authorityPath: gateway.material.certificatePath)
        let token = try await gateway.material.token([role])
        let queries =
            ["merchant=Grace%20Hopper"] + ["merchant_id", "user_id", "contains"].map { "\($0)=\(Self.payee)" }
        var answers: [Answer] = []
        for route in Gateway.routes where route.hasPrefix("GET ") && !RoleTests.everybody.contains(route) {
            let path = String(route.dropFirst(4))
            // The metrics ignore a query.
            let searches = path == "/metrics" ? [] : queries
            let targets =
                path.contains("{")
                ? (ids + [Self.payee, "Grace%20Hopper", "sender-7", "1"]).map { path.replacing(/\{\w+\}/, with: $0) }
                : [path] + searches.map { "\(path)?\($0)" }
            for target in targets where path != "/alerts/stream" {
                let response = try await client.request(
                    HTTPSRequest("GET", target, token: token), to: HTTPSEndpoint(host: "127.0.0.1", port: gateway.port),
                    timeout: .seconds(30))
                let audited = await gateway.backend.newRecords().flatMap(\.customers)
                answers.append(
                    Answer(
                        target: target, status: response.status, text: String(buffer: response.body), audited: audited))
            }
        }
        return answers
    }

    @Test("Below analysts nobody sees a payee, and each look of the others is recorded")
    func roles() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let ids = try await populate(gateway)
            let key = MemoryAudit.blindIndex.index(Self.payee, in: .user)
            for role in AccessRole.allCases {
                let given = try await walk(gateway, as: role, ids: ids).filter { $0.status == 200 }
                let showing = given.filter { answer in
                    (Self.ownValues + [Self.payee, Self.payeeName]).contains(where: answer.reveals)
                }
                if role == .ingest || role == .viewer {
                    #expect((showing + given.filter(\.namesPayee)).map(\.target) == [], "\(role)")
                } else {
                    #expect(showing.count > 15, "\(role)")
                    // The busiest devices and IP addresses are recorded as those.
                    let looks = showing + given.filter { $0.target.contains(Self.payee) }
                    let unrecorded = looks.filter { !$0.audited.contains(key) && $0.target != "/activity/busiest" }
                    #expect(unrecorded.map(\.target) == [], "\(role)")
                }
            }
        }
    }

    @Test("After an erasure only other customers' transfers name the payee")
    func erasure() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let ids = try await populate(gateway)
            let profiles = ["/users/\(Self.payee)/profile", "/merchants/\(Self.payee)/profile"]
            for path in profiles { _ = try await gateway.get(path) }
            try await gateway.send("POST", "/users/\(Self.payee)/erasure")
            for role in AccessRole.allCases {
                for answer in try await walk(gateway, as: role, ids: ids) where answer.status == 200 {
                    #expect(!profiles.contains(answer.target), "\(role)")
                    #expect((Self.ownValues + [ids[0]]).filter(answer.reveals) == [], "\(answer.target)")
                    let namesPayee = answer.text.contains(Self.payee) || answer.text.contains(Self.payeeName)
                    let isTransfer = answer.text.contains("sender-7")
                    #expect(!namesPayee || isTransfer || answer.namesPayee, "\(role): \(answer.target)")
                }
            }
        }
    }
}
