import HTTPSClient
package import Security

/// How a node reaches an OpenID provider.
package struct ProviderSettings: Sendable {
    package enum Keys: Sendable {
        /// At the `jwks_uri` of the issuer's discovery document.
        case discovered
        case url(ProviderURL)
        case file(String)
    }

    /// Where a request has the client's secret: in the Authorization header, or in the body.
    package enum SecretMethod: String, CaseIterable, Sendable {
        case basic, post
    }

    /// The console as a client of the provider.
    package struct Console: Sendable {
        let clientID: String
        let secretPath: String?
        let scope: String
        /// Nil: whichever the provider accepts.
        package var secretMethod: SecretMethod?
        /// The API for which the console asks for an access token.
        package var audience: String?
        package var loginHours = 12

        package init(clientID: String, secretPath: String?, scope: String) {
            self.clientID = clientID
            self.secretPath = secretPath
            self.scope = scope
        }

        /// Read for each use, so that it can change.
        func secret() throws -> String? { try secretPath.map { try TokenKeyFiles.clientSecret(at: $0) } }
    }

    package let policy: ProviderPolicy
    package var keys = Keys.discovered
    /// A PEM file; nil for the authorities of the system.
    package var authorityPath: String?
    package var refreshSeconds = 300
    package var console: Console?

    package init(policy: ProviderPolicy) { self.policy = policy }

    /// A file is read at every opportunity.
    var refreshPause: Duration { if case .file = keys { .zero } else { .seconds(refreshSeconds) } }
}

/// A URL with TLS, or without it on this machine.
package struct ProviderURL: Sendable, CustomStringConvertible {
    let endpoint: HTTPSEndpoint
    /// Path and query.
    let target: String

    package init?(_ text: String) {
        guard text.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }), let scheme = text.firstRange(of: "://") else {
            return nil
        }
        let path = text[scheme.upperBound...].drop { $0 != "/" }
        guard let endpoint = HTTPSEndpoint(String(text[..<path.startIndex]), allowsPlainHTTP: true),
            endpoint.isEncrypted || ["127.0.0.1", "::1", "localhost"].contains(endpoint.host)
        else { return nil }
        self.endpoint = endpoint
        target = path.isEmpty ? "/" : String(path)
    }

    package var description: String { "\(endpoint)\(target)" }
}
