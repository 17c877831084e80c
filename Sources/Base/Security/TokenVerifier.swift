import FoundationEssentials
import Glibc
import Synchronization

/// The requirements for a token besides its signature.
public struct TokenPolicy: Sendable {
    /// The required `iss`; nil accepts any.
    public var issuer: String?
    /// Must be among `aud`; nil accepts any.
    public var audience: String?
    /// For the tokens of a second issuer. `issuer` and `audience` don't apply to them.
    public var provider: ProviderPolicy?
    /// The greatest difference between the clocks.
    public var leewaySeconds: Int64
    /// The most verified tokens that are cached.
    public var cacheCapacity: Int
    /// How long a verified token is accepted without a new check.
    public var cacheSeconds: Int64

    public init(
        issuer: String? = nil, audience: String? = nil, provider: ProviderPolicy? = nil, leewaySeconds: Int64 = 30,
        cacheCapacity: Int = 10_000,
        cacheSeconds: Int64 = 300
    ) {
        self.issuer = issuer
        self.audience = audience
        self.provider = provider
        self.leewaySeconds = leewaySeconds
        self.cacheCapacity = cacheCapacity
        self.cacheSeconds = cacheSeconds
    }
}

/// Checks bearer tokens: JWT (RFC 7519, RFC 8725) that are signed with the cluster's own keys or an identity provider's.
///
/// Verified tokens are cached for a limited time, because verifying one costs more than handling a request. Failures
/// are never cached.
public final class TokenVerifier: Sendable {
    public static let maxTokenBytes = 4096
    /// With a provider, whose tokens may list 200 groups.
    static let maxProviderTokenBytes = 12_288
    static let maxSubjectBytes = 256

    private let sealWithoutSigners: LoginSeal?
    private let clientSecret = Mutex<[UInt8]>([])
    private let keySets: Mutex<(own: TokenKeys, provider: TokenKeys?)>
    private let policy: TokenPolicy
    private let cache: TokenCache
    private let clock: @Sendable () -> Int64

    /// - Parameters:
    ///   - loginSealer: with it and a provider, the logins of the console count as tokens.
    ///   - clock: seconds since 1970.
    public init(
        keys: TokenKeys, policy: TokenPolicy = TokenPolicy(), loginSealer: Sealer? = nil,
        clock: @escaping @Sendable () -> Int64 =
            TokenVerifier.wallClockSeconds
    ) {
        keySets = Mutex((keys, nil))
        self.policy = policy
        self.clock = clock
        sealWithoutSigners = loginSealer.flatMap { sealer in policy.provider.map { LoginSeal(sealer, $0) } }
        cache = TokenCache(capacity: policy.cacheCapacity)
    }

    /// Seconds since 1970 by the clock of the machine.
    @Sendable public static func wallClockSeconds() -> Int64 { Int64(time(nil)) }

    /// The number of cached tokens.
    public var cachedTokens: Int { cache.count }

    /// The principal of a recently verified token. Nil does not mean that the token is invalid.
    public func cachedPrincipal(bearer token: String) -> Principal? {
        cache.principal(for: token, nowSeconds: clock())
    }

    public var keys: TokenKeys { keySets.withLock { $0.own } }
    /// Nil until the provider has given them.
    public var providerKeys: TokenKeys? { keySets.withLock { $0.provider } }

    /// When this returns, tokens of withdrawn keys are refused.
    public func replace(keys: TokenKeys) {
        keySets.withLock { $0.own = keys }
        cache.removeAll()
    }

    public func replace(providerKeys: TokenKeys) {
        keySets.withLock { $0.provider = providerKeys }
        cache.removeAll()
    }

    /// That of the console at the provider.
    package func replace(clientSecret secret: String) { clientSecret.withLock { $0 = Array(secret.utf8) } }

    /// Nil if the console has no sign-on, or the node has no secret to sign logins with.
    package var logins: LoginSeal? {
        guard var seal = sealWithoutSigners else { return nil }
        // Their holders can make any token already.
        seal.signers = keys.entries.map(\.key).filter { $0.algorithm == "HS256" }
        guard seal.signers.isEmpty else { return seal }
        let secret: [UInt8] = clientSecret.withLock { $0 }
        guard !secret.isEmpty else { return nil }
        seal.signers = [.hs256(secret: secret)]
        return seal
    }

    /// Whether the token claims to be the provider's and names none of its known keys.
    public func mayLackProviderKey(for token: String) -> Bool {
        if let login = logins?.login(in: token) { return lacksKey(of: login) }
        guard let provider = policy.provider, let token = try? parts(of: token), token.issuer == provider.issuer else {
            return false
        }
        return providerKeys?.entries.contains { $0.id != nil && $0.id == token.header.kid } != true
    }

    /// Verifies a token, or returns its cached principal.
    public func verify(bearer token: String) throws(TokenError) -> Principal {
        if let principal = cachedPrincipal(bearer: token) { return principal }
        if token.hasPrefix(LoginSeal.prefix) { return try verify(login: token) }
        let epoch = cache.epoch
        let signed = try parts(of: token)
        let provider = policy.provider.flatMap { $0.issuer == signed.issuer ? $0 : nil }
        guard let keys = provider == nil ? keys : providerKeys else { throw .providerAway }
        do throws(TokenError) {
            try keys.check(signed.signature, of: signed.text, signed.header)
        } catch {
            // With two issuers, a token of a third one fails here, and this is the cause.
            guard policy.provider != nil, provider == nil, let issuer = signed.issuer, issuer != policy.issuer else {
                throw error
            }
            throw .wrongIssuer
        }
        let now = clock()
        let principal = try principal(of: signed, provider, nowSeconds: now)
        let validUntil = min(principal.validUntilSeconds - policy.leewaySeconds, now + policy.cacheSeconds)
        if validUntil > now { cache.insert(principal, for: token, validUntilSeconds: validUntil, epoch: epoch) }
        return principal
    }

    /// Never cached, because the cache does not notice when an encryption key is removed.
    private func verify(login text: String) throws(TokenError) -> Principal {
        guard let login = logins?.login(in: text) else { throw .loginEnded }
        guard clock() < login.principal.validUntilSeconds else { throw .expired }
        guard !lacksKey(of: login) else { throw .unknownKey(login.keyID ?? "") }
        return login.principal
    }

    /// A node that has not reached the provider yet relies on the node that checked the token.
    private func lacksKey(of login: ProviderLogin) -> Bool {
        guard let id = login.keyID, let known = providerKeys else { return false }
        return !known.entries.contains { $0.id == nil || $0.id == id }
    }

    private func parts(of token: String) throws(TokenError) -> SignedToken {
        let limit = policy.provider == nil ? Self.maxTokenBytes : Self.maxProviderTokenBytes
        guard token.utf8.count <= limit else { throw .tooLong(limit: limit) }
        return try SignedToken(token)
    }

    /// Checks the claims of a token with a valid signature.
    private func principal(
        of token: SignedToken, _ provider: ProviderPolicy?, nowSeconds: Int64
    ) throws(TokenError) -> Principal {
        let malformed = TokenError.malformed("its claims are not a JSON object of the expected types")
        guard let claims = try? JSONDecoder().decode(TokenClaims.self, from: token.claims),
            let all = try? JSONDecoder().decode(ClaimValue.self, from: token.claims)
        else { throw malformed }
        guard let exp = claims.exp else { throw .missingClaim("exp") }
        guard let expiry = Int64(exactly: exp.rounded(.down)), expiry > 0, expiry < 1 << 53 else {
            throw .invalidClaim(name: "exp", reason: "is not a time")
        }
        guard nowSeconds < expiry + policy.leewaySeconds else { throw .expired }
        if let nbf = claims.nbf, !(nbf <= Double(nowSeconds + policy.leewaySeconds)) { throw .notYetValid }
        if let issuer = provider?.issuer ?? policy.issuer {
            guard let iss = claims.iss else { throw .missingClaim("iss") }
            guard iss == issuer else { throw .wrongIssuer }
        }
        if let audiences = provider?.audiences ?? policy.audience.map({ [$0] }) {
            // Cognito's access tokens name their client instead.
            let client = provider != nil && all["token_use"]?.text == "access" ? all["client_id"]?.text : nil
            guard let named = claims.aud?.values ?? client.map({ [$0] }) else { throw .missingClaim("aud") }
            guard named.contains(where: audiences.contains) else { throw .wrongAudience }
        }
        let subjectClaim = provider?.subjectClaim ?? "sub"
        guard let subject = all.value(at: subjectClaim)?.text else { throw .missingClaim(subjectClaim) }
        guard !subject.isEmpty, subject.utf8.count <= Self.maxSubjectBytes else {
            throw .invalidClaim(name: subjectClaim, reason: "must have 1 to \(Self.maxSubjectBytes) bytes")
        }
        let roles: Set<AccessRole>
        if let provider {
            roles = try provider.roles(in: all)
        } else {
            guard let claim = all["roles"] else { throw .missingClaim("roles") }
            guard let names = claim.texts else { throw malformed }
            // Unknown roles of later versions grant nothing and do not invalidate the token.
            roles = Set(names.compactMap(AccessRole.init(rawValue:)))
        }
        let id = all["jti"]?.text.flatMap { (1...256).contains($0.utf8.count) ? $0 : nil }
        return Principal(
            subject: subject, roles: roles, validUntilSeconds: expiry + policy.leewaySeconds,
            tokenID: id ?? SHA256Digest(of: token.text).description,
            // A time in the future must not put a token beyond the revocation of its subject.
            issuedAtSeconds: claims.iat.flatMap {
                $0 <= Double(nowSeconds + policy.leewaySeconds) ? Int64(exactly: $0.rounded(.down)) : nil
            })
    }
}
