import API
import FoundationEssentials
import HTTPSClient
import Logging
import NIOCore
import Security
import Synchronization

/// An answer of the provider to the console's client (RFC 6749, sections 5.1 and 5.2).
struct ProviderAnswer: Sendable {
    private static let maxReasonLength = 500

    let status: Int
    let accessToken, idToken, refreshToken, error: String?
    /// Five minutes unless the provider names it.
    let lifetimeSeconds: Int64
    /// For people and for the log.
    var reason: String

    /// - Parameter secrets: what the request held. Some providers quote it.
    fileprivate init(_ response: HTTPSResponse, hiding secrets: [String]) {
        let object = response.object ?? [:]
        let texts: [String: String] = object.compactMapValues { $0 as? String }.filter { !$0.value.isEmpty }
        status = response.status
        accessToken = texts["access_token"]
        idToken = texts["id_token"]
        refreshToken = texts["refresh_token"]
        error = texts["error"]
        let seconds = (object["expires_in"] as? Int) ?? 0
        lifetimeSeconds = seconds > 0 ? Int64(min(seconds, 1 << 31)) : 300
        var text = texts["error"] ?? "status \(response.status)"
        if let description = texts["error_description"] { text += ": " + description }
        for secret in secrets where secret.utf8.count >= 8 { text = text.replacing(secret, with: "***") }
        let shown: [Character] = text.unicodeScalars.prefix(Self.maxReasonLength).map {
            $0.value < 0x20 ? " " : Character($0)
        }
        reason = String(shown) + (text.unicodeScalars.count > Self.maxReasonLength ? "…" : "")
    }

    var hasToken: Bool { accessToken != nil || idToken != nil }
    fileprivate var refusesClient: Bool { error == "invalid_client" || status == 401 && error != "invalid_grant" }
}

/// The console as a client of the provider.
extension IdentityProvider {
    private static let maxSignOns = 16

    /// Nil if the console has no client, or the provider has not answered yet.
    func signOn() async -> ConsoleSignOn? {
        guard let console = settings.console, let endpoints = await knownEndpoints(),
            let page = link(to: endpoints.authorizationEndpoint, ["audience": console.audience])
        else { return nil }
        return ConsoleSignOn(authorizationEndpoint: page, clientID: console.clientID, scope: console.scope)
    }

    /// Asks for the tokens of an authorization code (RFC 6749, section 4.1.3; RFC 7636).
    func redeem(code: String, codeVerifier: String, redirectURI: String) async throws -> ProviderAnswer {
        let count = signOns.wrappingAdd(1, ordering: .relaxed).newValue
        defer { signOns.wrappingSubtract(1, ordering: .relaxed) }
        guard count <= Self.maxSignOns else {
            throw Problem(.overloaded, "\(Self.maxSignOns) sign-ons are in work on this node", retryAfterSeconds: 1)
        }
        let fields: [String: String?] = [
            "grant_type": "authorization_code", "code": code, "code_verifier": codeVerifier,
            "redirect_uri": redirectURI,
        ]
        return try await ask("sign-on", fields, hiding: code, within: redemptions) { $0.tokenEndpoint }
    }

    /// Asks for new tokens (RFC 6749, section 6). The provider may accept each refresh token only once.
    func renew(_ token: String) async throws -> ProviderAnswer {
        let fields: [String: String?] = ["grant_type": "refresh_token", "refresh_token": token]
        return try await ask("renewal", fields, hiding: token, within: renewals) { $0.tokenEndpoint }
    }

    /// Revokes the refresh token (RFC 7009), and returns the page that ends the person's session at the provider
    /// (OpenID Connect RP-Initiated Logout). A provider may offer neither.
    func logOut(_ login: ProviderLogin) async -> String? {
        guard let console = settings.console, let endpoints = await knownEndpoints() else { return nil }
        if let token = login.refreshToken, endpoints.revocationEndpoint != nil {
            let fields: [String: String?] = ["token": token, "token_type_hint": "refresh_token"]
            // The log has the provider's failure, which must not keep the cookie in the browser.
            _ = try? await ask("logout", fields, hiding: token, within: logouts) { $0.revocationEndpoint }
        }
        var fields: [String: String?] = ["client_id": console.clientID]
        if settings.policy.issuer.contains("cognito-idp.") {
            // Cognito announces the endpoint, but with a parameter of its own.
            fields["logout_uri"] = login.redirectURI
        } else {
            fields["post_logout_redirect_uri"] = login.redirectURI
            fields["id_token_hint"] = login.idToken
        }
        return link(to: endpoints.endSessionEndpoint, fields)
    }

    /// Returns refusals too. Throws if a later attempt may succeed.
    private func ask(
        _ purpose: String, _ fields: [String: String?], hiding token: String, within quota: Quota,
        at endpoint: (Endpoints) -> String?
    ) async throws -> ProviderAnswer {
        guard let console = settings.console else {
            throw Problem.unauthorized("this node knows no provider for the console")
        }
        guard quota.take() else {
            throw Problem(.overloaded, "too many \(purpose)s at this node", retryAfterSeconds: 5)
        }
        let answer: ProviderAnswer
        do {
            guard let endpoints = await knownEndpoints(), let text = endpoint(endpoints) else {
                throw ProviderFault("this node has no discovery document with the endpoint")
            }
            let (address, secret) = (try url(text), try console.secret())
            let methods = secretMethods(of: console, offered: endpoints.tokenEndpointAuthMethodsSupported ?? [])
            var last = try await post(fields, to: address, as: console.clientID, secret, by: methods[0], hiding: token)
            // Discovery does not say for which of the provider's methods this client is registered.
            if last.refusesClient, secret != nil, methods.count > 1 {
                let first = last.reason
                last = try await post(fields, to: address, as: console.clientID, secret, by: methods[1], hiding: token)
                if last.status == 200 { prefersBasic.store(methods[1] == .basic, ordering: .relaxed) }
                if last.refusesClient, last.reason != first { last.reason = "\(first); \(last.reason)" }
            }
            answer = last
        } catch {
            logger.warning("a \(purpose) has failed", metadata: ["error": "\(error)"])
            throw Problem(.unavailable, "the identity provider gives no answer", retryAfterSeconds: 2)
        }
        guard answer.status != 200 || answer.error != nil else { return answer }
        logger.warning("a \(purpose) has failed", metadata: ["error": "\(answer.reason)"])
        guard answer.status < 500, answer.status != 429 else {
            throw Problem(.unavailable, "the identity provider has trouble: \(answer.reason)", retryAfterSeconds: 5)
        }
        return answer
    }

    /// At least one, in the order in which they are tried.
    private func secretMethods(
        of console: ProviderSettings.Console, offered: [String]
    ) -> [ProviderSettings.SecretMethod] {
        if let method = console.secretMethod { return [method] }
        let isBasicFirst = prefersBasic.load(ordering: .relaxed)
        let both: [ProviderSettings.SecretMethod] = isBasicFirst ? [.basic, .post] : [.post, .basic]
        let usable = both.filter { offered.contains("client_secret_" + $0.rawValue) }
        return usable.isEmpty ? both : usable
    }

    private func post(
        _ fields: [String: String?], to address: ProviderURL, as clientID: String, _ secret: String?,
        by method: ProviderSettings.SecretMethod, hiding token: String
    ) async throws -> ProviderAnswer {
        var fields = fields
        var headers = ["accept": "application/json"]
        if let secret, method == .basic {
            // RFC 6749, section 2.3.1.
            let pair = HTTPSRequest.escaped(clientID) + ":" + HTTPSRequest.escaped(secret)
            headers["authorization"] = "Basic " + Data(pair.utf8).base64EncodedString()
        } else {
            fields["client_id"] = clientID
            fields["client_secret"] = secret
        }
        let request = HTTPSRequest(
            "POST", address.target, token: nil, contentType: "application/x-www-form-urlencoded", fields: headers)
        let response = try await send(request, to: address, body: ByteBuffer(string: Self.form(fields)))
        return ProviderAnswer(response, hiding: [token, secret ?? ""])
    }

    /// For the browser. Nil unless the endpoint is a URL that the node would use itself.
    private func link(to endpoint: String?, _ fields: [String: String?]) -> String? {
        guard let endpoint, (try? url(endpoint)) != nil else { return nil }
        let query = Self.form(fields)
        let separator = endpoint.utf8.contains(UInt8(ascii: "?")) ? "&" : "?"
        return query.isEmpty ? endpoint : endpoint + separator + query
    }

    private static func form(_ fields: [String: String?]) -> String {
        let pairs: [String] = fields.compactMap { name, value in value.map { "\(name)=\(HTTPSRequest.escaped($0))" } }
        return pairs.sorted().joined(separator: "&")
    }
}
