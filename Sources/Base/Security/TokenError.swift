/// Why a token, or a key for tokens, was not accepted.
public enum TokenError: Error, Sendable, Equatable, CustomStringConvertible {
    /// The token has more than `limit` bytes.
    case tooLong(limit: Int)
    /// The token does not consist of three base64url parts with JSON objects in the first two.
    case malformed(String)
    /// The header has no algorithm, `none`, or one without a configured key.
    case algorithmNotAccepted(String)
    /// No key of the token's issuer has its `kid`.
    case unknownKey(String)
    /// The identity provider has not given its keys since the node started.
    case providerAway
    /// The signature does not match the configured key.
    case signatureInvalid
    case missingClaim(String)
    case invalidClaim(name: String, reason: String)
    case expired
    /// A login of the console is from other settings, or its encryption key is gone.
    case loginEnded
    case notYetValid
    case wrongIssuer
    case wrongAudience
    /// A key file is invalid. The text names it.
    case key(path: String, reason: String)
    case noKeyConfigured

    public var description: String {
        switch self {
        case .tooLong(let limit): "the token is longer than \(limit) bytes"
        case .malformed(let reason): "the token is malformed: \(reason)"
        case .algorithmNotAccepted(let name): "the token's algorithm \"\(name)\" is not accepted"
        case .unknownKey(let id): "the token's key \"\(id)\" is not known"
        case .providerAway: "this node could not get the keys of the token's issuer yet"
        case .signatureInvalid: "the token's signature is not valid"
        case .missingClaim(let name): "the token lacks the claim \"\(name)\""
        case .invalidClaim(let name, let reason): "the token's claim \"\(name)\" \(reason)"
        case .expired: "the token has expired"
        case .loginEnded: "the login has ended"
        case .notYetValid: "the token is not valid yet"
        case .wrongIssuer: "the token is from another issuer"
        case .wrongAudience: "the token is meant for another audience"
        case .key(let path, let reason): "token key \(path): \(reason)"
        case .noKeyConfigured: "no token key is configured"
        }
    }
}
