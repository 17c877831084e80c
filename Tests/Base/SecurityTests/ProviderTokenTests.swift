import Basics
import Foundation
import Security
import Testing

@Suite("Tokens of identity providers count beside the cluster's own")
struct ProviderTokenTests {
    private static let issuer = "https://login.bank.example/"
    private let directory: KeyDirectory
    private let key: OutsideKey
    private let secretPath: String

    init() throws {
        directory = try KeyDirectory()
        key = try OutsideKey("RS256", "provider", in: directory)
        secretPath = try directory.file("secret", String(repeating: "s", count: 32))
    }

    private func verifier(
        keys: [String]? = nil, _ configure: (inout ProviderPolicy) -> Void = { _ in }
    ) async throws -> TokenVerifier {
        var provider = ProviderPolicy(issuer: Self.issuer, audiences: ["redoubt"])
        configure(&provider)
        let verifier = TokenVerifier(
            keys: try await TokenKeys.load(hs256SecretPath: secretPath, es256PublicKeyPath: nil),
            policy: TokenPolicy(issuer: "home", provider: provider))
        let set = #"{"keys":[\#(try (keys ?? [key.webKey(#""kid":"k""#)]).joined(separator: ","))]}"#
        verifier.replace(providerKeys: try TokenKeys(webKeySet: Array(set.utf8), origin: "set"))
        return verifier
    }

    private static func claims(_ more: String) -> String { #"{"exp":9999999999,"iss":"\#(issuer)",\#(more)}"# }
    private static let usual = claims(#""sub":"s","aud":"redoubt","roles":["analyst"]"#)

    @Test("Keycloak has roles by realm and by client, and a key for encryption")
    func keycloak() async throws {
        let encrypting = try OutsideKey("RS256", "enc", in: directory)
        let verifier = try await verifier(keys: [
            try encrypting.webKey(#""kid":"e","use":"enc","alg":"RSA-OAEP""#),
            try key.webKey(#""kid":"k","use":"sig","alg":"RS256","x5c":["MIIC"],"x5t#S256":"q""#),
        ]) {
            $0.roleClaims = ["realm_access.roles", "resource_access.fraud.desk.roles", "groups"]
            $0.roleNames = [.viewer: ["staff"], .analyst: ["review"], .supervisor: ["/fraud/leads"]]
            $0.subjectClaim = "preferred_username"
        }
        let claims = Self.claims(
            #"""
            "iat":1700000000,"jti":"onrtac:5f0c","aud":["redoubt","account"],"sub":"0b7e","typ":"Bearer","acr":"1",
            "realm_access":{"roles":["offline_access","staff","operator"]},"groups":["/fraud/leads"],
            "resource_access":{"fraud.desk":{"roles":["review"]},"account":{"roles":["view-profile"]}},
            "scope":"email profile","email_verified":true,"preferred_username":"ada"
            """#)
        #expect(
            try verifier.verify(bearer: key.token(claims, kid: "k"))
                == Principal(
                    subject: "ada", roles: [.viewer, .analyst, .supervisor], validUntilSeconds: 9_999_999_999 + 30,
                    tokenID: "onrtac:5f0c", issuedAtSeconds: 1_700_000_000))
        let (encrypted, padded) = (try encrypting.token(claims, kid: "e"), try key.token(claims, as: "PS256"))
        #expect(throws: TokenError.unknownKey("e")) { try verifier.verify(bearer: encrypted) }
        #expect(throws: TokenError.algorithmNotAccepted("PS256")) { try verifier.verify(bearer: padded) }
    }

    @Test("Auth0 has namespaced claims, permissions and scopes")
    func auth0() async throws {
        let verifier = try await verifier {
            $0.audiences = ["https://fraud.bank.example"]
            $0.roleClaims = ["https://bank.example/roles", "permissions", "scope"]
            $0.roleNames = [.analyst: ["Fraud Analyst"], .ingest: ["post:payments"], .operator: ["Admin"]]
        }
        let person = Self.claims(
            #"""
            "sub":"auth0|64f1","aud":["https://fraud.bank.example","https://login.bank.example/userinfo"],"azp":"K1",
            "scope":"openid profile","permissions":[],"https://bank.example/roles":["Fraud Analyst"]
            """#)
        let machine = Self.claims(
            #""sub":"K2@clients","aud":"https://fraud.bank.example","gty":"client-credentials","scope":"a post:payments""#
        )
        let single = Self.claims(#""sub":"s","aud":"https://fraud.bank.example","permissions":"No Admin""#)
        #expect(try verifier.verify(bearer: key.token(person, kid: "k", as: "PS256")).roles == [.analyst])
        #expect(try verifier.verify(bearer: key.token(machine, kid: "k")).roles == [.ingest])
        #expect(try verifier.verify(bearer: key.token(single, kid: "k")).roles.isEmpty)
    }

    @Test("Entra has keys without an algorithm, and up to 200 groups")
    func entra() async throws {
        let groups = (100..<300).map { "00000000-0000-4000-8000-000000000\($0)" }
        let verifier = try await verifier(keys: [try key.webKey(#""kid":"k","use":"sig","x5t":"k","x5c":["MIIC"]"#)]) {
            $0.roleClaims = ["roles", "groups"]
            $0.roleNames = [.analyst: ["Fraud.Review"], .operator: [groups[199]]]
            $0.subjectClaim = "oid"
        }
        func token(_ more: String) throws -> String {
            let usual =
                #""aud":"redoubt","nbf":1700000000,"sub":"Hk9","oid":"7c1d","tid":"72f9","uti":"fq","ver":"2.0""#
            return try key.token(Self.claims(usual + more), kid: "k")
        }
        let principal = try verifier.verify(bearer: token(#","roles":["Fraud.Review"],"groups":\#(groups)"#))
        #expect(principal.subject == "7c1d" && principal.roles == [.analyst, .operator])
        #expect(try verifier.verify(bearer: token("")).roles.isEmpty)
        let tooMany = try token(#","_claim_names":{"groups":"src1"},"_claim_sources":{"src1":{"endpoint":"e"}}"#)
        let error = #expect(throws: TokenError.self) { try verifier.verify(bearer: tooMany) }
        #expect(error?.description.contains("too many values") == true)
    }

    @Test("Cognito's access tokens name their client and no audience")
    func cognito() async throws {
        let verifier = try await verifier { $0.roleClaims = ["cognito:groups"] }
        let claims = Self.claims(#""sub":"s","token_use":"access","client_id":"redoubt","cognito:groups":["analyst"]"#)
        #expect(try verifier.verify(bearer: key.token(claims)).roles == [.analyst])
        let refused: [(String, TokenError)] = [
            (try key.token(claims.replacing("redoubt", with: "payroll")), .wrongAudience),
            (try key.token(claims.replacing(#""sub""#, with: #""aud":"payroll","sub""#)), .wrongAudience),
            (try key.token(claims.replacing("token_use", with: "other")), .missingClaim("aud")),
        ]
        for (token, error) in refused { #expect(throws: error) { try verifier.verify(bearer: token) } }
    }

    @Test("An RSA key may sign longer digests")
    func digests() async throws {
        let verifier = try await verifier()
        for name in ["RS384", "RS512", "PS384", "PS512"] {
            #expect(try verifier.verify(bearer: key.token(Self.usual, kid: "k", as: name)).roles == [.analyst])
        }
    }

    @Test("A key set may have curves", arguments: ["ES256", "ES384", "EdDSA", "Ed25519"])
    func curves(name: String) async throws {
        let key = try OutsideKey(name, "curve", in: directory)
        let verifier = try await verifier(keys: ["7", #"{"kty":"new"}"#, try key.webKey(#""kid":"c""#)])
        #expect(try verifier.verify(bearer: key.token(Self.usual, kid: "c")).roles == [.analyst])
    }

    @Test("A token for another application is refused, and neither issuer can speak for the other")
    func separation() async throws {
        let shared = base64URL(Data(String(repeating: "s", count: 32).utf8))
        let verifier = try await verifier(keys: [try key.webKey(#""kid":"k""#), #"{"kty":"oct","k":"\#(shared)"}"#])
        let mint = try TokenMint(.hs256, keyPath: secretPath)
        let own = try await mint.mint(subject: "s", roles: [.operator], lifetimeSeconds: 60, issuer: "home")
        #expect(try verifier.verify(bearer: own).roles == [.operator])
        let posing = try await mint.mint(
            subject: "s", roles: [.operator], lifetimeSeconds: 60, issuer: Self.issuer, audience: "redoubt")
        let refused: [(String, TokenError)] = [
            (posing, .algorithmNotAccepted("HS256")),
            (try key.token(Self.usual.replacing(Self.issuer, with: "home")), .algorithmNotAccepted("RS256")),
            (try key.token(Self.usual.replacing(Self.issuer, with: "third")), .wrongIssuer),
            (try key.token(Self.usual.replacing("redoubt", with: "payroll")), .wrongAudience),
            (try key.token(Self.claims(#""sub":"s""#)), .missingClaim("aud")),
        ]
        for (token, error) in refused { #expect(throws: error) { try verifier.verify(bearer: token) } }
        #expect(!verifier.mayLackProviderKey(for: own))
        #expect(!verifier.mayLackProviderKey(for: try key.token(Self.usual, kid: "k")))
        #expect(verifier.mayLackProviderKey(for: try key.token(Self.usual, kid: "new")))
    }

    @Test("A damaged key set is an error or has fewer keys, and never accepts another's signature")
    func damage() async throws {
        let curve = try OutsideKey("ES256", "curve", in: directory)
        let set = Array(#"{"keys":[\#(try key.webKey(#""kid":"k""#)),\#(try curve.webKey(#""kid":"c""#))]}"#.utf8)
        let foreign = try OutsideKey("RS256", "foreign", in: directory).token(Self.usual)
        let verifier = try await verifier()
        var random = SeededRandom(seed: 1)
        var readable = 0
        for _ in 0..<300 {
            var damaged = set
            let start = Int.random(in: set.indices, using: &random)
            let end = min(set.count, start + Int.random(in: 0...8, using: &random))
            damaged.replaceSubrange(start..<end, with: set.shuffled(using: &random).prefix(4))
            guard let keys = try? TokenKeys(webKeySet: damaged, origin: "set") else { continue }
            readable += 1
            #expect(keys.count <= 2)
            verifier.replace(providerKeys: keys)
            #expect(throws: TokenError.self) { try verifier.verify(bearer: foreign) }
        }
        #expect(readable > 100)
    }
}
