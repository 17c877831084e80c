import Basics
import Security
import TestSupport
import Testing

@Suite("A login of the console counts at every node with the same keys and settings")
struct ProviderLoginTests {
    private static let first = Principal(
        subject: "ada", roles: [.analyst], validUntilSeconds: 1300, tokenID: "first", issuedAtSeconds: 1000)
    private let ring = KeyRing(SealingKey(bytes: [UInt8](repeating: 7, count: 32)))

    private func keySet(_ key: String = "") throws -> TokenKeys {
        try TokenKeys(webKeySet: Array(#"{"keys":[\#(key)]}"#.utf8), origin: "set")
    }

    private func node(_ sealer: Sealer?, now: Int64 = 1000, analysts: String = "fraud") throws -> TokenVerifier {
        var provider = ProviderPolicy(issuer: "https://login.bank.example", audiences: ["redoubt"])
        provider.roleNames = [.analyst: [analysts]]
        let verifier = TokenVerifier(
            keys: try keySet(), policy: TokenPolicy(provider: provider), loginSealer: sealer, clock: { now })
        verifier.replace(clientSecret: "the client's secret")
        return verifier
    }

    private func login(token: String? = nil) -> ProviderLogin {
        var login = ProviderLogin(Self.first, endSeconds: 5000, redirectURI: "https://node/console/")
        login.extend(by: Self.first, token: token, lifetimeSeconds: 300, nowSeconds: 1000)
        return login
    }

    private func cookie(token: String? = nil) throws -> String {
        let verifier = try node(Sealer(ring))
        let seal = try #require(verifier.logins)
        return try seal.text(of: login(token: token))
    }

    @Test("It ends with its token, with other roles in the settings, and without sign-on")
    func ends() throws {
        let text = try cookie()
        #expect(try node(Sealer(ring), now: 1299).verify(bearer: text) == Self.first)
        let refusing: [(TokenVerifier, TokenError)] = [
            (try node(Sealer(ring), now: 1300), .expired),
            (try node(Sealer(ring), analysts: "others"), .loginEnded),
            (try node(nil), .loginEnded),
        ]
        for (verifier, error) in refusing { #expect(throws: error) { try verifier.verify(bearer: text) } }
    }

    @Test("The encryption key alone makes none")
    func secondSecret() throws {
        let (verifier, text) = (try node(Sealer(ring)), try cookie())
        for secret in ["another secret", ""] {
            verifier.replace(clientSecret: secret)
            #expect(throws: TokenError.loginEnded) { try verifier.verify(bearer: text) }
        }
    }

    @Test("Where there are secrets of tokens, only they sign it, each until it is withdrawn")
    func tokenSecrets() throws {
        let (verifier, folder) = (try node(Sealer(ring)), try KeyDirectory())
        func write(_ name: String, _ letter: String) throws {
            _ = try folder.file(name, String(repeating: letter, count: 32))
            let files = TokenKeyFiles(hs256SecretPath: nil, es256PublicKeyPath: nil, folder: folder.path)
            verifier.replace(keys: files.read().keys)
        }
        try write("previous.secret", "a")
        let seal = try #require(verifier.logins)
        let (text, ofClientSecret) = (try seal.text(of: login()), try cookie())
        #expect(throws: TokenError.loginEnded) { try verifier.verify(bearer: ofClientSecret) }
        try write("next.secret", "b")
        #expect(try verifier.verify(bearer: text) == Self.first)
        try write("previous.secret", "c")
        #expect(throws: TokenError.loginEnded) { try verifier.verify(bearer: text) }
    }

    @Test("A renewal changes the roles, but neither the end nor what revocations look at")
    func renewal() {
        var renewed = login()
        #expect(renewed.renewalSeconds == 1100)
        let next = Principal(
            subject: "ada", roles: [.viewer], validUntilSeconds: 9000, tokenID: "next", issuedAtSeconds: 2000)
        renewed.extend(by: next, token: nil, lifetimeSeconds: 7000, nowSeconds: 2000)
        let expected = Principal(
            subject: "ada", roles: [.viewer], validUntilSeconds: 5000, tokenID: "first", issuedAtSeconds: 1000)
        #expect(renewed.principal == expected)
        #expect(renewed.renewalSeconds == 2300)
    }

    @Test("It outlasts a new encryption key, but not the removal of its own")
    func encryptionKeys() throws {
        var changed = ring
        _ = changed.addKey()
        let sealer = Sealer(changed)
        try sealer.activate(changed.keyIDs[1])
        let (verifier, text) = (try node(sealer), try cookie())
        #expect(try verifier.verify(bearer: text) == Self.first)
        changed.remove(ring.keyIDs[0])
        try sealer.adopt(changed)
        #expect(throws: TokenError.loginEnded) { try verifier.verify(bearer: text) }
    }

    @Test("It counts while the provider is away, but not once the provider has withdrawn its key")
    func providerKeys() throws {
        let key = try OutsideKey("ES256", "provider", in: try KeyDirectory())
        let (verifier, text) = (try node(Sealer(ring)), try cookie(token: try key.token("{}", kid: "old")))
        #expect(try verifier.verify(bearer: text) == Self.first)
        verifier.replace(providerKeys: try keySet(try key.webKey(#""kid":"old""#)))
        #expect(try verifier.verify(bearer: text) == Self.first)
        verifier.replace(providerKeys: try keySet(try key.webKey(#""kid":"new""#)))
        #expect(verifier.mayLackProviderKey(for: text))
        #expect(throws: TokenError.unknownKey("old")) { try verifier.verify(bearer: text) }
    }

    @Test("No changed cookie is accepted", arguments: seeds(2) as [UInt64])
    func damage(seed: UInt64) throws {
        let (verifier, bytes) = (try node(Sealer(ring)), Array(try cookie().utf8))
        var random = SeededRandom(seed: seed)
        for _ in 0..<200 {
            var damaged = bytes
            let start = Int.random(in: bytes.indices, using: &random)
            let end = Bool.random(using: &random) ? start + 1 : bytes.count
            damaged.replaceSubrange(start..<end, with: [UInt8.random(in: 32...128, using: &random)])
            guard damaged != bytes else { continue }
            let text = String(decoding: damaged, as: UTF8.self)
            #expect(throws: TokenError.self) { try verifier.verify(bearer: text) }
        }
    }
}
