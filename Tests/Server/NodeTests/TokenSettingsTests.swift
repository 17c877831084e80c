import Node
import Testing

@Suite struct `The settings of an identity provider` {
    private func load(_ provider: String) throws {
        _ = try NodeConfiguration(
            file: "node.yaml", yaml: leastConfiguration + "---\ntokens: { provider: { \(provider) } }")
    }

    @Test(arguments: [
        "issuer: 'https://id.example/realms/bank', audience: redoubt",
        "issuer: 'http://127.0.0.1:9400', audience: [a, b], console: { client_id: b }",
        "issuer: 'https://id.example', audience: a, console: { client_id: a, client_secret_method: basic }",
        "issuer: bank, audience: a, jwks: keys.json, roles_claim: [groups], roles: { viewer: [staff] }",
    ]) func `are accepted`(provider: String) throws {
        try load(provider)
    }

    @Test(arguments: [
        ("issuer: 'https://id.example'", "audience"),
        ("issuer: 'https://id.example', audience: a, console: { client_id: a, audience: b }", "console.audience"),
        ("issuer: 'https://id.example', audience: a, console: { client_id: a, login_hours: 0 }", "console.login_hours"),
        ("issuer: 'http://id.example', audience: a", "issuer"),
        ("issuer: redoubt, audience: a, jwks: keys.json", "issuer"),
        ("issuer: bank, audience: a, jwks: 'http://id.example/keys'", "jwks"),
        ("issuer: bank, audience: a, jwks: keys.json, roles: { king: [staff] }", "roles.king"),
        ("issuer: 'https://id.example', audience: a, jwks: keys.json, console: { client_id: a }", "console"),
    ]) func `are refused by the key`(provider: String, key: String) {
        let error = #expect(throws: ConfigurationError.self) { try load(provider) }
        #expect(error?.key == "tokens.provider.\(key)")
    }
}
