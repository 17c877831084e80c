import Foundation
import Gateway
import HTTPSClient
import NIOCore
import Security
import Testing

@Suite("Every route refuses every kind of bad token, whatever its role", .serialized)
struct BadTokenTests {
    enum Flaw: String, CaseIterable {
        case expired = "the token has expired"
        case early = "the token is not valid yet"
        case audience = "the token is meant for another audience"
        case issuer = "the token is from another issuer"
        case key = "the token's signature is not valid"
        case algorithm = "the token's algorithm \"none\" is not accepted"
        case revoked = "the token is revoked"
        case altered

        var detail: String { self == .altered ? Self.key.rawValue : rawValue }
    }

    /// Without a flaw it is valid.
    private static func token(_ role: AccessRole, _ flaw: Flaw?, _ material: TestMaterial) throws -> String {
        let now = TokenVerifier.wallClockSeconds()
        func claims(_ subject: String) -> String {
            let json = """
                {"sub":"\(subject)","roles":["\(role.rawValue)"],"jti":"\(role.rawValue)-\(flaw.map { "\($0)" } ?? "sound")",
                "exp":\(now + (flaw == .expired ? -60 : 3600)),"nbf":\(now + (flaw == .early ? 3000 : -120)),
                "iss":"\(flaw == .issuer ? "elsewhere" : TestMaterial.issuer)",
                "aud":"\(flaw == .audience ? "payroll" : "redoubt")"}
                """
            return Base64URL.encode(json.utf8)
        }
        let header = Base64URL.encode(#"{"alg":"\#(flaw == .algorithm ? "none" : "HS256")"}"#.utf8)
        let path = flaw == .key ? material.directory + "/forged.secret" : material.secretPath
        let secret = Array(try Data(contentsOf: URL(filePath: path)).dropLast())
        let code = MessageAuthentication.code(of: Array("\(header).\(claims("ada"))".utf8), key: secret)
        return "\(header).\(claims(flaw == .altered ? "eve" : "ada")).\(Base64URL.encode(code))"
    }

    @Test("It is a 401 with the cause, and nothing reaches the node", arguments: Flaw.allCases)
    func table(flaw: Flaw) async throws {
        try await TestGateway.run(on: flaw == .revoked ? .own : .untouched, audience: "redoubt") { gateway in
            for role in AccessRole.allCases where flaw == .revoked {
                let body = Array(#"{"token":"\#(try Self.token(role, flaw, gateway.material))"}"#.utf8)
                let answer = try await gateway.request(
                    "POST", "/revocations", headers: ["Content-Type: application/json"], body: body,
                    token: .text(try Self.token(.operator, nil, gateway.material)))
                #expect(answer.status == 200)
            }
            let client = try HTTPSClient(authorityPath: gateway.material.certificatePath)
            let (port, material) = (gateway.port, gateway.material)
            try await client.run {
                let lane = RequestLane(
                    client: client, endpoints: [HTTPSEndpoint(host: "127.0.0.1", port: port)], position: 0)
                func send(_ route: String, _ fields: [String: String]) async throws -> HTTPSResponse {
                    let parts = route.split(separator: " ").map(String.init)
                    let path = parts[1].replacing(/\{\w+\}/, with: "1")
                    let request = HTTPSRequest(parts[0], path, token: nil, fields: fields)
                    return try await lane.exchange(request, body: nil, timeout: .seconds(30)).get()
                }
                // The roles take turns at the routes. Over all flaws, each route meets each role.
                let roles = AccessRole.allCases
                let shift = Flaw.allCases.firstIndex(of: flaw)!
                for (turn, role) in roles.enumerated() {
                    let routes = Gateway.routes.enumerated().filter { ($0.offset + shift) % roles.count == turn }.map(
                        \.element)
                    let sound = ["authorization": "Bearer \(try Self.token(role, nil, material))"]
                    let session = try await send("GET /console/session", sound)
                    #expect(session.status == 200)
                    let token = try Self.token(role, flaw, material)
                    let ways = [
                        ["authorization": "Bearer \(token)"], ["cookie": "redoubt=\(token)", "redoubt-console": "1"],
                    ]
                    for route in routes where !RoleTests.everybody.contains(route) {
                        for fields in ways {
                            let response = try await send(route, fields)
                            #expect(response.status == 401, "\(route) as \(role)")
                            #expect(response.object?["detail"] as? String == flaw.detail, "\(route) as \(role)")
                        }
                    }
                }
                // The gateway's end would wait five seconds for a kept connection.
                _ = try await send("GET /console/session", ["connection": "close"])
            }
            #expect(gateway.backend.calls.isEmpty)
            #expect(gateway.backend.submissions.isEmpty)
        }
    }
}
