/// Who uses the console.
public struct ConsoleSession: Codable, Equatable, Sendable {
    /// The header that a change by cookie must have. Pages of other origins cannot send it.
    public static let header = "Redoubt-Console"
    public static let cookie = "redoubt"

    public var subject: String
    public var roles: [String]
    /// The token came in the Authorization header, as from `redoubt console`: there is no login and no logout.
    public var local: Bool
    /// When the page should ask for a renewal; nil if the login cannot be renewed.
    public var renewInSeconds: Int64?

    public init(subject: String, roles: [String], local: Bool) {
        self.subject = subject
        self.roles = roles
        self.local = local
    }
}

/// Where the console sends people who sign on through the identity provider.
public struct ConsoleSignOn: Codable, Equatable, Sendable {
    public var authorizationEndpoint, clientID, scope: String

    public init(authorizationEndpoint: String, clientID: String, scope: String) {
        self.authorizationEndpoint = authorizationEndpoint
        self.clientID = clientID
        self.scope = scope
    }
}
