import API
import Basics
import HTTPSClient
package import Logging
import NIOCore
package import Security
import Synchronization

/// Keeps the keys of an OpenID provider up to date in a verifier.
public final class IdentityProvider: Sendable {
    /// From the provider's discovery document.
    struct Endpoints: Decodable, Sendable {
        let issuer, jwksUri: String
        let authorizationEndpoint, tokenEndpoint, revocationEndpoint, endSessionEndpoint: String?
        let tokenEndpointAuthMethodsSupported: [String]?
    }

    private struct State {
        var client: HTTPSClient
        var endpoints: Endpoints?
        var keySet: [UInt8]?
        var fault: String?
        var refresh: Task<Void, Never>?
        var due = ContinuousClock.now
        var nextDemand = ContinuousClock.now
    }

    /// Anybody can send a token with an unknown key, so such tokens cause at most one refresh in this time.
    private static let demandPause = Duration.seconds(5)
    private static let retryPause = Duration.seconds(10)
    private static let maxDocumentBytes = 1 << 20

    let settings: ProviderSettings
    private let verifier: TokenVerifier
    let logger: Logger
    private let state: Mutex<State>
    /// Anybody can send a code, and each one is a request to the provider.
    let redemptions = Quota(50, per: .seconds(5))
    let signOns = Atomic<Int>(0)
    /// For people who are logged in, so that strangers cannot use it up.
    let renewals = Quota(200, per: .seconds(5))
    /// Apart from these, because a login that has ended or is revoked can still log out.
    let logouts = Quota(50, per: .seconds(5))
    /// The provider has last accepted the client's secret by HTTP Basic.
    let prefersBasic = Atomic<Bool>(false)

    /// Reads the files that the settings name, and asks nobody.
    package init(_ settings: ProviderSettings, verifier: TokenVerifier, logger: Logger) throws {
        self.settings = settings
        self.verifier = verifier
        self.logger = logger
        state = Mutex(State(client: try HTTPSClient.trusting(settings.authorityPath)))
        try readClientSecret()
        if settings.policy.takesRolesFromScopes {
            logger.warning("roles come from scopes: people choose their own role unless the provider restricts scopes")
        }
        if case .file(let path) = settings.keys { try take(Self.keySet(inFile: path), from: path) }
    }

    /// Gives it to the verifier, which keeps the last one if this throws.
    package func readClientSecret() throws {
        if let secret = try settings.console?.secret() { verifier.replace(clientSecret: secret) }
    }

    /// The last attempt to get the keys has failed.
    package var hasFault: Bool { state.withLock { $0.fault != nil } }

    /// Starts a refresh if one is due. Call it every few seconds.
    @discardableResult
    package func refreshIfDue() -> Task<Void, Never>? {
        state.withLock { state in
            if state.refresh == nil, state.due <= .now { state.refresh = Task { await self.refresh() } }
            return state.refresh
        }
    }

    /// The refresh after which a refused token may be valid; nil if there is none to wait for.
    func refresh(for token: String) -> Task<Void, Never>? {
        guard verifier.mayLackProviderKey(for: token) else { return nil }
        state.withLock { state in
            guard state.refresh == nil, state.nextDemand <= .now else { return }
            (state.due, state.nextDemand) = (.now, .now + Self.demandPause)
        }
        return refreshIfDue()
    }

    private func refresh() async {
        var fault: String?
        do {
            try await readKeys()
        } catch {
            fault = "\(error)"
        }
        let pause = fault == nil ? settings.refreshPause : min(settings.refreshPause, Self.retryPause)
        let earlier = state.withLock { [fault] state in
            defer { (state.fault, state.refresh, state.due) = (fault, nil, .now + pause) }
            return state.fault
        }
        guard let fault, fault != earlier else { return }
        logger.warning(
            "the identity provider's keys cannot be read; the last ones stay", metadata: ["error": "\(fault)"])
    }

    private func readKeys() async throws {
        var address: ProviderURL?
        switch settings.keys {
        case .file(let path): return try take(Self.keySet(inFile: path), from: path)
        case .url(let url): address = url
        case .discovered: break
        }
        // The file of its authority may have changed.
        let client = try HTTPSClient.trusting(settings.authorityPath)
        state.withLock { $0.client = client }
        if let address { try take(try await get(address), from: "\(address)") }
        guard address == nil || settings.console != nil else { return }
        let endpoints = try await discover()
        guard address == nil else { return }
        try take(try await get(url(endpoints.jwksUri)), from: endpoints.jwksUri)
    }

    private func discover() async throws -> Endpoints {
        let issuer = settings.policy.issuer
        let address = try url((issuer.hasSuffix("/") ? issuer : issuer + "/") + ".well-known/openid-configuration")
        let document = try await get(address)
        guard let endpoints = try? JSONDocument.decode(Endpoints.self, from: document) else {
            throw ProviderFault("\(address) has no issuer and jwks_uri")
        }
        guard endpoints.issuer == issuer else {
            throw ProviderFault("\(address) names another issuer: \(endpoints.issuer.prefix(200))")
        }
        state.withLock { $0.endpoints = endpoints }
        return endpoints
    }

    /// A provider that uses TLS must use it everywhere.
    func url(_ text: String) throws -> ProviderURL {
        guard let url = ProviderURL(text), url.endpoint.isEncrypted || settings.policy.issuer.hasPrefix("http:") else {
            throw ProviderFault("the provider names \(text.prefix(200)), which is not an https URL")
        }
        return url
    }

    private static func keySet(inFile path: String) throws -> [UInt8] {
        guard let bytes = try FileSystem.contents(of: path, count: maxDocumentBytes) else {
            throw TokenError.key(path: path, reason: "does not exist")
        }
        return try TypedText.utf8(of: bytes)
    }

    /// A set without a usable key counts too: the provider may have withdrawn its keys.
    private func take(_ keySet: [UInt8], from origin: String) throws {
        guard state.withLock({ $0.keySet != keySet }) else { return }
        let keys = try TokenKeys(webKeySet: keySet, origin: origin)
        verifier.replace(providerKeys: keys)
        state.withLock { $0.keySet = keySet }
        logger.log(
            level: keys.count == 0 ? .warning : .info, "read the identity provider's keys",
            metadata: ["keys": "\(keys.count)"])
    }

    private func get(_ url: ProviderURL) async throws -> [UInt8] {
        let response = try await send(HTTPSRequest("GET", url.target, token: nil), to: url, body: nil)
        guard response.status == 200 else { throw ProviderFault("\(url) answers with status \(response.status)") }
        return Array(response.body.readableBytesView)
    }

    func send(_ request: HTTPSRequest, to url: ProviderURL, body: ByteBuffer?) async throws -> HTTPSResponse {
        let client = state.withLock { $0.client }
        let response = try await client.request(request, to: url.endpoint, body: body, timeout: .seconds(5))
        guard response.body.readableBytes <= Self.maxDocumentBytes else {
            throw ProviderFault("\(url) answers with more than \(Self.maxDocumentBytes) bytes")
        }
        return response
    }

    /// Nil until the provider has answered. A node that has just started waits for its first attempt.
    func knownEndpoints() async -> Endpoints? {
        if state.withLock({ $0.endpoints == nil && $0.fault == nil }) { await refreshIfDue()?.value }
        return state.withLock { $0.endpoints }
    }
}

struct ProviderFault: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }
}
