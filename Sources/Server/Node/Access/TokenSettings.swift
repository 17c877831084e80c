import Gateway
import Security

/// The section `tokens` of the configuration.
struct TokenSettings: Sendable {
    let files: TokenKeyFiles
    let policy: TokenPolicy
    let provider: ProviderSettings?

    init(_ section: inout ConfigurationSection) throws {
        let secret = try section.optionalString("hs256_secret")
        let publicKey = try section.optionalString("es256_public_key")
        let folder = try section.optionalString("keys")
        files = TokenKeyFiles(hs256SecretPath: secret, es256PublicKeyPath: publicKey, folder: folder)
        let issuer = try section.string("issuer")
        let provider = try section.optionalSection("provider") { try Self.provider(&$0, beside: issuer) }
        self.provider = provider
        policy = TokenPolicy(
            issuer: issuer, audience: try section.optionalString("audience"), provider: provider?.policy)
        guard secret != nil || publicKey != nil || folder != nil || provider != nil else {
            throw section.error("hs256_secret", "or es256_public_key, keys or provider must be given")
        }
    }

    private static func provider(
        _ section: inout ConfigurationSection, beside ownIssuer: String
    ) throws -> ProviderSettings {
        let urlFault = "must be an https URL; http is allowed for 127.0.0.1, ::1 and localhost"
        var policy = ProviderPolicy(issuer: try section.string("issuer"), audiences: try section.strings("audience"))
        guard policy.issuer != ownIssuer else { throw section.error("issuer", "must differ from tokens.issuer") }
        policy.subjectClaim = try section.optionalString("subject_claim") ?? policy.subjectClaim
        if section.keys.contains("roles_claim") { policy.roleClaims = try section.strings("roles_claim") }
        policy.roleNames = try section.optionalSection("roles") { roles in
            var names: [AccessRole: Set<String>] = [:]
            for role in AccessRole.allCases where roles.keys.contains(role.rawValue) {
                names[role] = Set(try roles.strings(role.rawValue))
            }
            return names
        }
        var settings = ProviderSettings(policy: policy)
        if let text = try section.optionalString("jwks") {
            guard
                let keys: ProviderSettings.Keys = text.contains("://")
                    ? ProviderURL(text).map({ .url($0) }) : .file(text)
            else { throw section.error("jwks", "is a file or \(urlFault)") }
            settings.keys = keys
        }
        settings.authorityPath = try section.optionalString("authority")
        try section.read("refresh_seconds", into: &settings.refreshSeconds, in: 2...86_400)
        settings.console = try section.optionalSection("console") { console -> ProviderSettings.Console? in
            var client = ProviderSettings.Console(
                clientID: try console.string("client_id"), secretPath: try console.optionalString("client_secret"),
                scope: try console.optionalString("scope") ?? "openid profile email")
            client.secretMethod = try console.choice("client_secret_method")
            client.audience = try console.optionalString("audience")
            if let audience = client.audience, !policy.audiences.contains(audience) {
                throw console.error("audience", "must be among tokens.provider.audience")
            }
            try console.read("login_hours", into: &client.loginHours, in: 1...168)
            return client
        }
        if case .file = settings.keys, settings.console != nil {
            throw section.error("console", "needs a provider that the nodes reach; jwks must not be a file then")
        }
        if !section.keys.contains("jwks") || settings.console != nil, ProviderURL(policy.issuer) == nil {
            throw section.error("issuer", urlFault)
        }
        return settings
    }
}
