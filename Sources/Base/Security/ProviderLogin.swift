import FoundationEssentials

/// A sign-on at the identity provider. The browser keeps it encrypted, so the nodes store nothing, and its size does not
/// depend on the person's groups. All times are in seconds since 1970.
package struct ProviderLogin: Codable, Equatable, Sendable {
    private static let maxRenewalPauseSeconds: Int64 = 300

    /// These three are the first token's. Renewals keep them, so that a login cannot outgrow its revocation.
    private let subject, tokenID: String
    private let issuedAtSeconds: Int64?
    private var roles: Set<AccessRole> = []
    private var validUntilSeconds: Int64 = 0
    /// The provider's key that signed the last token.
    private(set) var keyID: String?
    /// When the provider should be asked again.
    package private(set) var renewalSeconds: Int64 = 0
    /// No renewal leads beyond it.
    package let endSeconds: Int64
    /// The address of the console, to which a logout returns.
    package let redirectURI: String
    package var refreshToken: String?
    /// Spares the person a confirmation at the logout.
    package var idToken: String?
    package var hasRolesOfIDToken = false

    /// It is valid after `extend`.
    package init(_ first: Principal, endSeconds: Int64, redirectURI: String) {
        subject = first.subject
        tokenID = first.tokenID
        issuedAtSeconds = first.issuedAtSeconds
        self.endSeconds = endSeconds
        self.redirectURI = redirectURI
    }

    package var principal: Principal {
        Principal(
            subject: subject, roles: roles, validUntilSeconds: validUntilSeconds, tokenID: tokenID,
            issuedAtSeconds: issuedAtSeconds)
    }

    /// Takes the roles and the end of a verified token.
    ///
    /// - Parameters:
    ///   - token: nil if the provider has renewed the login without one.
    ///   - lifetimeSeconds: the provider's `expires_in`.
    package mutating func extend(by new: Principal, token: String?, lifetimeSeconds: Int64, nowSeconds: Int64) {
        roles = new.roles
        validUntilSeconds = min(new.validUntilSeconds, endSeconds)
        keyID = token.flatMap { try? SignedToken($0) }?.header.kid
        // Two thirds remain for a provider that is away, and for the slow timers of hidden tabs.
        let pause = min(new.validUntilSeconds - nowSeconds, lifetimeSeconds) / 3
        renewalSeconds = nowSeconds + max(1, min(pause, Self.maxRenewalPauseSeconds))
    }
}

/// Turns logins into text and back. The cluster's encryption keys hide them, and another secret signs them: a person who
/// may read the stored data must not be able to act as somebody else.
package struct LoginSeal: Sendable {
    /// No JWT begins like this.
    static let prefix = "login."

    private let sealer: Sealer
    /// A login opens only under the settings that gave it its subject and roles.
    private let context: [UInt8]
    /// HMAC keys, of which the first signs. As part of `context` a secret would not do: with the encryption key, one
    /// cookie shows all that GCM derives from it.
    var signers: [TokenKey] = []

    init(_ sealer: Sealer, _ policy: ProviderPolicy) {
        self.sealer = sealer
        var lines: [[String]] = [["redoubt login v1", policy.issuer, policy.subjectClaim]]
        lines.append(policy.audiences.sorted())
        lines.append(policy.roleClaims.sorted())
        for role in AccessRole.allCases { lines.append(policy.names(of: role).sorted()) }
        let text: String = lines.map { $0.joined(separator: "\0") }.joined(separator: "\n")
        context = Array(text.utf8)
    }

    package func text(of login: ProviderLogin) throws -> String {
        let json = [UInt8](try JSONEncoder().encode(login))
        let signed: [UInt8] = signers[0].signature(of: context + json) + json
        return Self.prefix + Base64URL.encode(sealer.seal(signed, associatedData: context))
    }

    /// Nil for any other text. The login may have ended.
    package func login(in text: String) -> ProviderLogin? {
        guard text.hasPrefix(Self.prefix), text.utf8.count <= TokenVerifier.maxTokenBytes,
            let sealed = Base64URL.decode(text.dropFirst(Self.prefix.count).utf8),
            let signed = try? sealer.open([UInt8](sealed), associatedData: context)
        else { return nil }
        let signature = [UInt8](signed.prefix(SHA256Digest.byteCount))
        let json = [UInt8](signed.dropFirst(SHA256Digest.byteCount))
        guard signers.contains(where: { $0.accepts(signature, of: context + json) }) else { return nil }
        return try? JSONDecoder().decode(ProviderLogin.self, from: Data(json))
    }
}
