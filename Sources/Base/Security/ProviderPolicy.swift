/// What the tokens of an identity provider must say, and where they have subject and roles.
public struct ProviderPolicy: Sendable {
    /// Tokens with this `iss` are checked with the provider's keys, and no others are.
    public var issuer: String
    /// One of them must be among `aud`.
    public var audiences: [String]
    /// Paths of claims, with dots between the names.
    public var subjectClaim = "sub"
    public var roleClaims = ["roles"]
    /// The values of those claims that grant a role. Nil: the role's own name does.
    public var roleNames: [AccessRole: Set<String>]?

    public init(issuer: String, audiences: [String]) {
        self.issuer = issuer
        self.audiences = audiences
    }

    /// A client asks for its scopes itself.
    package var takesRolesFromScopes: Bool { roleClaims.contains("scope") || roleClaims.contains("scp") }

    func names(of role: AccessRole) -> Set<String> { roleNames.map { $0[role] ?? [] } ?? [role.rawValue] }

    /// Providers leave out a claim that would be empty, so a token without one is valid and may do nothing.
    func roles(in claims: ClaimValue) throws(TokenError) -> Set<AccessRole> {
        let values = roleClaims.flatMap { path -> [String] in
            let claim = claims.value(at: path)
            guard let text = claim?.text else { return claim?.texts ?? [] }
            return path == "scope" || path == "scp" ? text.split(separator: " ").map(String.init) : [text]
        }
        let roles = AccessRole.allCases.filter { !names(of: $0).isDisjoint(with: values) }
        if roles.isEmpty, let path = roleClaims.first(where: { claims["_claim_names"]?[$0] != nil }) {
            throw .invalidClaim(name: path, reason: "was left out by the provider because it has too many values")
        }
        return Set(roles)
    }
}

/// A JSON value, as far as claims and keys need it.
enum ClaimValue: Decodable {
    case text(String)
    case list([ClaimValue])
    case object([String: ClaimValue])
    case null
    /// A number, a boolean, or something too deep inside.
    case other

    private static let maxDepth = 8

    init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        if container.decodeNil() {
            self = .null
        } else if let text = try? container.decode(String.self) {
            self = .text(text)
        } else if decoder.codingPath.count > Self.maxDepth {
            self = .other
        } else if let list = try? container.decode([ClaimValue].self) {
            self = .list(list)
        } else {
            self = (try? container.decode([String: ClaimValue].self)).map { .object($0) } ?? .other
        }
    }

    var text: String? { if case .text(let text) = self { text } else { nil } }

    /// Nil unless it is a list of texts only.
    var texts: [String]? {
        guard case .list(let list) = self else { return nil }
        let texts = list.compactMap(\.text)
        return texts.count == list.count ? texts : nil
    }

    /// Nil also for null.
    subscript(name: String) -> ClaimValue? {
        guard case .object(let fields) = self, let value = fields[name] else { return nil }
        if case .null = value { return nil }
        return value
    }

    /// Names may have dots themselves, as in "https://bank.example/roles". The longest name that fits wins.
    func value(at path: String) -> ClaimValue? {
        if let value = self[path] { return value }
        for dot in path.indices.reversed() where path[dot] == "." {
            if let value = self[String(path[..<dot])]?.value(at: String(path[dot...].dropFirst())) { return value }
        }
        return nil
    }
}
