import Basics

/// How a token is signed.
public enum TokenAlgorithm: String, Sendable, CaseIterable {
    case hs256, es256, rs256, ps256, eddsa
}

/// Signs tokens.
public struct TokenMint: Sendable {
    /// 10 years.
    public static let maxLifetimeSeconds: Int64 = 10 * 366 * 86_400

    private let key: TokenKey

    /// The file has an HS256 secret, or a private key in PEM form. It allows no access for group and others.
    public init(_ algorithm: TokenAlgorithm, keyPath path: String) throws(TokenError) {
        switch algorithm {
        case .hs256: key = try .readSecret(path)
        case .es256: key = try .readKeyPair(path, .es256, isPrivate: true)
        case .rs256: key = try .readKeyPair(path, .rs256, isPrivate: true)
        case .ps256: key = try .readKeyPair(path, .ps256, isPrivate: true)
        case .eddsa: key = try .readKeyPair(path, .edDSA, isPrivate: true)
        }
    }

    public static func hs256(secretPath: String) async throws(TokenError) -> TokenMint {
        try TokenMint(.hs256, keyPath: secretPath)
    }

    public static func es256(privateKeyPath: String) async throws(TokenError) -> TokenMint {
        try TokenMint(.es256, keyPath: privateKeyPath)
    }

    /// A token for `subject`, with a random `jti`.
    ///
    /// - Parameters:
    ///   - lifetimeSeconds: from one second to ten years.
    ///   - nowSeconds: seconds since 1970.
    public func mint(
        subject: String, roles: Set<AccessRole>, lifetimeSeconds: Int64, issuer: String? = nil, audience: String? = nil,
        keyID: String? = nil,
        nowSeconds: Int64 = TokenVerifier.wallClockSeconds()
    ) async throws(TokenError) -> String {
        guard !subject.isEmpty, subject.utf8.count <= TokenVerifier.maxSubjectBytes else {
            throw .invalidClaim(name: "sub", reason: "must have 1 to \(TokenVerifier.maxSubjectBytes) bytes")
        }
        guard !roles.isEmpty else { throw .invalidClaim(name: "roles", reason: "must name at least one role") }
        guard (1...Self.maxLifetimeSeconds).contains(lifetimeSeconds) else {
            throw .invalidClaim(name: "exp", reason: "must lie 1 to \(Self.maxLifetimeSeconds) seconds ahead")
        }
        var (header, claims) = (JSONWriter(), JSONWriter())
        header.object { json in
            json.field("alg", key.algorithm)
            json.field("typ", "JWT")
            if let keyID { json.field("kid", keyID) }
        }
        claims.object { json in
            json.field("sub", subject)
            json.name("roles")
            json.array(roles.map(\.rawValue).sorted()) { $0.string($1) }
            json.field("iat", nowSeconds)
            json.field("exp", nowSeconds + lifetimeSeconds)
            json.field("jti", hexadecimal((0..<16).map { _ in UInt8.random(in: .min ... .max) }))
            if let issuer { json.field("iss", issuer) }
            if let audience { json.field("aud", audience) }
        }
        let text = Base64URL.encode(header.bytes) + "." + Base64URL.encode(claims.bytes)
        return text + "." + Base64URL.encode(key.signature(of: Array(text.utf8)))
    }
}
