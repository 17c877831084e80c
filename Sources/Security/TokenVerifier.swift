import FoundationEssentials
import Glibc

/// The requirements for a token besides its signature.
public struct TokenPolicy: Sendable {
    /// The required `iss`; nil accepts any.
    public var issuer: String?
    /// Must be among `aud`; nil accepts any.
    public var audience: String?
    /// The greatest difference between the clocks.
    public var leewaySeconds: Int64
    /// The most verified tokens that are cached.
    public var cacheCapacity: Int
    /// How long a verified token is accepted without a new check.
    public var cacheSeconds: Int64

    public init(
        issuer: String? = nil, audience: String? = nil, leewaySeconds: Int64 = 30, cacheCapacity: Int = 10_000,
        cacheSeconds: Int64 = 300
    ) {
        self.issuer = issuer
        self.audience = audience
        self.leewaySeconds = leewaySeconds
        self.cacheCapacity = cacheCapacity
        self.cacheSeconds = cacheSeconds
    }
}

/// Checks bearer tokens: JWT signed with HS256 or ES256 (RFC 7519, RFC 8725).
///
/// Verified tokens are cached for a limited time, because verifying one costs more than handling a request. Failures
/// are never cached.
public final class TokenVerifier: Sendable {
    public static let maxTokenBytes = 4096
    static let maxSubjectBytes = 256

    private let keys: TokenKeys
    private let policy: TokenPolicy
    private let cache: TokenCache
    private let clock: @Sendable () -> Int64

    /// - Parameter clock: seconds since 1970.
    public init(
        keys: TokenKeys, policy: TokenPolicy = TokenPolicy(),
        clock: @escaping @Sendable () -> Int64 =
            TokenVerifier.wallClockSeconds
    ) {
        self.keys = keys
        self.policy = policy
        self.clock = clock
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

    /// Verifies a token, or returns its cached principal.
    public func verify(bearer token: String) throws(TokenError) -> Principal {
        if let principal = cachedPrincipal(bearer: token) { return principal }
        guard token.utf8.count <= Self.maxTokenBytes else { throw .tooLong(limit: Self.maxTokenBytes) }
        let claims = try claims(of: token)
        let now = clock()
        let (principal, expiry) = try check(claims, of: token, nowSeconds: now)
        let validUntil = min(expiry, now + policy.cacheSeconds)
        if validUntil > now { cache.insert(principal, for: token, validUntilSeconds: validUntil) }
        return principal
    }

    /// The claims of a token with a valid signature. The header can only choose among the configured algorithms. Tokens
    /// with critical extensions are refused.
    private func claims(of token: String) throws(TokenError) -> TokenClaims {
        let parts = token[...].utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        guard parts.count == 3 else { throw .malformed("it does not have three parts") }
        guard let json = Base64URL.decode(parts[0]), let content = Base64URL.decode(parts[1]),
            let signature = Base64URL.decode(parts[2])
        else { throw .malformed("a part of it is not base64url") }
        guard let header = try? JSONDecoder().decode(TokenHeader.self, from: json) else {
            throw .malformed("its header is not a JSON object")
        }
        guard header.crit == nil else { throw .malformed("its header has critical extensions") }
        guard let key = keys.key(for: header.alg) else {
            throw .algorithmNotAccepted(
                String((header.alg ?? "").unicodeScalars.filter { $0.isASCII }.prefix(16).map(Character.init)))
        }
        guard key.accepts([UInt8](signature), of: [UInt8](token.utf8[..<parts[1].endIndex])) else {
            throw .signatureInvalid
        }
        guard let claims = try? JSONDecoder().decode(TokenClaims.self, from: content) else {
            throw .malformed("its claims are not a JSON object of the expected types")
        }
        return claims
    }

    private func check(
        _ claims: TokenClaims, of token: String, nowSeconds: Int64
    ) throws(TokenError) -> (Principal, expiry: Int64) {
        guard let exp = claims.exp else { throw .missingClaim("exp") }
        guard let expiry = Int64(exactly: exp.rounded(.down)), expiry > 0, expiry < 1 << 53 else {
            throw .invalidClaim(name: "exp", reason: "is not a time")
        }
        guard nowSeconds < expiry + policy.leewaySeconds else { throw .expired }
        if let nbf = claims.nbf, !(nbf <= Double(nowSeconds + policy.leewaySeconds)) { throw .notYetValid }
        if let issuer = policy.issuer {
            guard let iss = claims.iss else { throw .missingClaim("iss") }
            guard iss == issuer else { throw .wrongIssuer }
        }
        if let audience = policy.audience {
            guard let aud = claims.aud else { throw .missingClaim("aud") }
            guard aud.values.contains(audience) else { throw .wrongAudience }
        }
        guard let subject = claims.sub else { throw .missingClaim("sub") }
        guard !subject.isEmpty, subject.utf8.count <= Self.maxSubjectBytes else {
            throw .invalidClaim(name: "sub", reason: "must have 1 to \(Self.maxSubjectBytes) bytes")
        }
        guard let names = claims.roles else { throw .missingClaim("roles") }
        let id = claims.jti.flatMap { (1...256).contains($0.utf8.count) ? $0 : nil }
        let signed = Array(token.utf8[..<(token.utf8.lastIndex(of: UInt8(ascii: ".")) ?? token.endIndex)])
        // Unknown roles of later versions grant nothing and do not invalidate the token.
        let principal = Principal(
            subject: subject, roles: Set(names.compactMap(AccessRole.init(rawValue:))),
            validUntilSeconds: expiry + policy.leewaySeconds, tokenID: id ?? SHA256Digest(of: signed).description,
            issuedAtSeconds: claims.iat.flatMap { Int64(exactly: $0.rounded(.down)) })
        return (principal, expiry)
    }
}
