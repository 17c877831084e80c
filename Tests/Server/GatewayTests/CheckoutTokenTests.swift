import API
import Gateway
import Security
import Testing

@Suite struct `The tokens of a checkout` {
    private static let day: Int64 = 86_400
    private let tokens = CheckoutTokens()

    private func details(at seconds: Int64, payments: UInt64 = 0, revoked: Bool = false) -> [String] {
        tokens.problems(nowSeconds: seconds, payments: payments) { _ in revoked }.map(\.detail)
    }

    private func use(from start: Int64 = 0, until end: Int64, at seconds: Int64, subject: String = "shop") {
        let token = Principal(subject: subject, roles: [.ingest], validUntilSeconds: end, issuedAtSeconds: start)
        tokens.countUse(of: token, nowSeconds: seconds)
    }

    @Test func `are a problem when refused, until a payment comes and few are refused`() {
        tokens.countRefusal(.expired, nowSeconds: 0, payments: 7)
        #expect(details(at: 7_200, payments: 7) == ["a payment was refused 2 hours ago, because its token has expired"])
        #expect(details(at: 1, payments: 8).isEmpty)
        for second: Int64 in 1...4 { tokens.countRefusal(.expired, nowSeconds: second, payments: 8) }
        #expect(details(at: 59, payments: 9).count == 1)
        #expect(details(at: 60, payments: 9).isEmpty)
    }

    @Test func `that anybody could have sent are a problem from the third in a row`() {
        for (second, payments, count): (Int64, UInt64, Int) in [
            (0, 1, 0), (100, 1, 0), (200, 2, 0), (300, 2, 0), (400, 2, 1),
        ] {
            tokens.countRefusal(.invalid, nowSeconds: second, payments: payments)
            #expect(details(at: second, payments: payments).count == count)
        }
    }

    @Test func `are a problem in their last two weeks, until they are replaced or revoked`() {
        use(until: 90 * Self.day, at: 75 * Self.day)
        #expect(details(at: 75 * Self.day).isEmpty)
        let now = 80 * Self.day
        use(until: 90 * Self.day, at: now)
        use(until: 900 * Self.day, at: now, subject: "app")
        #expect(details(at: now) == [#"the token with which "shop" posts payments expires in 10 days"#])
        #expect(details(at: now, revoked: true).isEmpty)
        use(from: now, until: 170 * Self.day, at: now)
        #expect(details(at: now).isEmpty)
    }

    @Test func `of a day are a problem until a program is seen to renew them`() {
        let counts = (Int64(0)..<4).map { day in
            use(from: day * Self.day, until: (day + 1) * Self.day, at: day * Self.day)
            return details(at: day * Self.day).count
        }
        #expect(counts == [1, 1, 0, 0])
    }

    @Test func `stay a problem while one checkout of their subject still uses the old one`() {
        for second: Int64 in 0..<2 {
            use(until: 10 * Self.day, at: second)
            use(until: 900 * Self.day, at: second)
        }
        #expect(details(at: 2).count == 1)
        use(until: 900 * Self.day, at: 4_000)
        #expect(details(at: 4_000).isEmpty)
    }

    @Test func `are kept for the hundred subjects that expire first`() {
        for number: Int64 in (0..<150).reversed() { use(until: 2 * Self.day + number, at: 0, subject: "s\(number)") }
        let found = details(at: 0)
        #expect(found.count == 100 && !found.contains { $0.contains("s100") })
    }

    @Test func `count only where payments are posted, and their text is not shown`() async throws {
        try await TestGateway.run(on: .untouched) { gateway in
            func details() -> String {
                let now = TokenVerifier.wallClockSeconds()
                return gateway.backend.checkoutTokens.problems(nowSeconds: now, payments: 0) { _ in false }
                    .map(\.detail).joined()
            }
            _ = try await gateway.request("GET", "/alerts", token: .text("wrong"))
            #expect(details().isEmpty)
            let expired = try await gateway.material.mint.mint(
                subject: "shop", roles: [.ingest], lifetimeSeconds: 60, issuer: TestMaterial.issuer, nowSeconds: 1_000)
            for (token, words) in [
                (TestGateway.Token.text(expired), "has expired"), (.roles([.viewer]), "lacks the role ingest"),
                (.text("wrong"), "is missing or not valid"),
            ] {
                _ = try await gateway.post("{}", token: token)
                #expect(details().hasSuffix(words))
            }
        }
    }
}
