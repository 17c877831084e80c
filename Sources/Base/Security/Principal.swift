/// The permissions of a token. From `viewer` on, each role may do all that the one before it may.
public enum AccessRole: String, Sendable, CaseIterable, Codable {
    /// Post transactions.
    case ingest
    /// Read without personal data.
    case viewer
    /// Read transactions, profiles, rules, lists, models and the state of the cluster, and label transactions.
    case analyst
    /// Change rules, lists, models and the alert budget.
    case supervisor
    /// Everything that the other roles may do, and operations on the cluster.
    case `operator`

    func includes(_ other: AccessRole) -> Bool {
        switch self {
        case .ingest, .viewer: other == self
        case .analyst: other == .analyst || other == .viewer
        case .supervisor: other != .ingest && other != .operator
        case .operator: true
        }
    }
}

/// The subject and roles of a verified token.
public struct Principal: Sendable, Hashable {
    /// The token's `sub`.
    public let subject: String
    public let roles: Set<AccessRole>
    /// The end of the token's validity, in seconds since 1970 UTC.
    public let validUntilSeconds: Int64
    /// The token's `jti` if that has 1 to 256 bytes, else the SHA-256 of its signed part in hexadecimal. The signature
    /// is left out, because anybody can turn one ECDSA signature into another.
    public let tokenID: String
    /// The token's `iat`, in seconds since 1970 UTC.
    public let issuedAtSeconds: Int64?

    public init(
        subject: String, roles: Set<AccessRole>, validUntilSeconds: Int64 = 1 << 53, tokenID: String = "",
        issuedAtSeconds: Int64? = nil
    ) {
        self.subject = subject
        self.roles = roles
        self.validUntilSeconds = validUntilSeconds
        self.tokenID = tokenID
        self.issuedAtSeconds = issuedAtSeconds
    }

    public func may(_ required: AccessRole) -> Bool { roles.contains { $0.includes(required) } }
}
