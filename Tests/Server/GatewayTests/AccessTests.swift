import Foundation
import Security
import Testing

@Suite("Tokens and roles decide who may do what", .serialized)
struct AccessTests {
    @Test("Without a token the answer is a 401 that asks for one")
    func missingToken() async throws {
        try await TestGateway.run { gateway in
            let response = try await gateway.post(TestGateway.document(), token: .none)
            #expect(response.status == 401)
            #expect(response.headers["www-authenticate"] == "Bearer realm=\"redoubt\"")
            _ = try response.problem("unauthorized")
        }
    }

    @Test("An expired token is a 401 that names the reason")
    func expiredToken() async throws {
        try await TestGateway.run { gateway in
            let token = try await gateway.material.mint.mint(
                subject: "tester", roles: [.operator], lifetimeSeconds: 10, issuer: TestMaterial.issuer,
                nowSeconds: TokenVerifier.wallClockSeconds() - 1000)
            let response = try await gateway.post(TestGateway.document(), token: .text(token))
            #expect(response.status == 401)
            #expect(response.headers["www-authenticate"]?.contains("invalid_token") == true)
            #expect(try response.problem("unauthorized")["detail"] as? String == "the token has expired")
        }
    }

    @Test("A forged token is a 401")
    func forgedToken() async throws {
        try await TestGateway.run { gateway in
            let token = try await gateway.material.forger.mint(
                subject: "tester", roles: [.operator], lifetimeSeconds: 600, issuer: TestMaterial.issuer)
            let response = try await gateway.post(TestGateway.document(), token: .text(token))
            #expect(response.status == 401)
            let detail = try response.problem("unauthorized")["detail"] as? String
            #expect(detail == "the token's signature is not valid")
        }
    }

    @Test("A token of the algorithm none is a 401")
    func noneToken() async throws {
        try await TestGateway.run { gateway in
            let claims = #"{"sub":"tester","roles":["operator"],"exp":9999999999,"iss":"redoubt-test"}"#
            let token = [#"{"alg":"none","typ":"JWT"}"#, claims].map(base64URL).joined(separator: ".") + "."
            let response = try await gateway.post(TestGateway.document(), token: .text(token))
            #expect(response.status == 401)
            let detail = try response.problem("unauthorized")["detail"] as? String
            #expect(detail == "the token's algorithm \"none\" is not accepted")
        }
    }

    @Test("A token of another issuer, or of too many bytes, is a 401")
    func otherTokens() async throws {
        try await TestGateway.run { gateway in
            let foreign = try await gateway.material.mint.mint(
                subject: "tester", roles: [.operator], lifetimeSeconds: 600, issuer: "elsewhere")
            #expect(try await gateway.post(TestGateway.document(), token: .text(foreign)).status == 401)
            let long = String(repeating: "x", count: 4097)
            #expect(try await gateway.post(TestGateway.document(), token: .text(long)).status == 401)
        }
    }

    @Test("An ES256 token is taken as well")
    func es256Token() async throws {
        try await TestGateway.run { gateway in
            let token = try await gateway.material.es256Mint.mint(
                subject: "tester", roles: [.ingest], lifetimeSeconds: 600, issuer: TestMaterial.issuer)
            #expect(try await gateway.post(TestGateway.document(), token: .text(token)).status == 202)
        }
    }

    private func base64URL(_ text: String) -> String {
        Data(text.utf8).base64EncodedString().replacing("+", with: "-").replacing("/", with: "_")
            .replacing("=", with: "")
    }
}
