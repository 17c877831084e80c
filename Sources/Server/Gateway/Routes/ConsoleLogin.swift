import API
import Basics
import HTTPTypes
import Logging
import NIOCore
import Security
import Services

/// Login, renewal and logout of the console.
///
/// Only a request for a renewal spends a refresh token, and the page sends one at a time for all its tabs. So the nodes
/// need not agree on anything, although the provider may end a login whose refresh token it sees twice.
extension Responder {
    /// Browsers ignore longer cookies.
    private static let maxCookieBytes = 4096 - ConsoleSession.cookie.utf8.count
    /// Leaves room for other headers in the 4 KB that some proxies allow for the head of an answer.
    private static let usualCookieBytes = 3500

    private var nowSeconds: Int64 { nowMicroseconds / 1_000_000 }

    func consoleSession(_ request: Request) throws -> Reply {
        try session(of: request.principal, providerLogin(of: request), isLocal: request[.authorization] != nil)
    }

    func consoleSignOn() async throws -> Reply {
        guard let offer = await provider?.signOn() else { return .withoutContent }
        return try .json(offer)
    }

    func logIn(_ request: Request) async throws -> Reply {
        try request.checkOrigin()
        var fields = try DocumentFields(request.body)
        if fields.optionalBoolean("renew") == true {
            try fields.finish()
            return try await renewLogin(request)
        }
        if let provider, let code = fields.optionalString("code") {
            let (codeVerifier, redirectURI) = (fields.string("code_verifier"), fields.string("redirect_uri"))
            try fields.finish()
            let answer = try await provider.redeem(code: code, codeVerifier: codeVerifier!, redirectURI: redirectURI!)
            return try await signOn(with: answer, of: provider, redirectURI: redirectURI!, request)
        }
        // A copied token may have line breaks.
        let token = (fields.string("token") ?? "").filter { !$0.isWhitespace }
        let limit = Self.maxCookieBytes
        if token.utf8.count > limit { fields.note("token", "must have at most \(limit) bytes to fit into a cookie") }
        try fields.finish()
        await provider?.refresh(for: token)?.value
        return try logIn(with: token, request)
    }

    func logOut(_ request: Request) async throws -> Reply {
        try request.checkOrigin()
        var reply = Reply.withoutContent.withCookie("", seconds: 0)
        if let provider, let login = providerLogin(of: request), let page = await provider.logOut(login) {
            reply.fields[.location] = page
        }
        return reply
    }

    /// Puts the token itself into the cookie.
    private func logIn(with token: String, _ request: Request) throws -> Reply {
        let principal = try verified(token)
        request.notes?.logIn(principal)
        let seconds = principal.validUntilSeconds - TokenVerifier.wallClockSeconds()
        return Reply.withoutContent.withCookie(token, seconds: seconds)
    }

    private func signOn(
        with answer: ProviderAnswer, of provider: IdentityProvider, redirectURI: String, _ request: Request
    ) async throws -> Reply {
        guard let fallback = answer.idToken ?? answer.accessToken else {
            throw Problem.unauthorized("the identity provider refuses the code: \(answer.reason)")
        }
        let access = await accessTokenWithRole(in: answer)
        guard let seal = verifier.logins, let console = provider.settings.console else {
            let tokens = [access ?? fallback, fallback]
            guard let token = tokens.first(where: { $0.utf8.count <= Self.maxCookieBytes }) else {
                throw Problem.unauthorized("the token is too long for a login until the console has a client_secret")
            }
            return try logIn(with: token, request)
        }
        let token = access ?? fallback
        let principal = try verified(token)
        let end = nowSeconds + 3600 * Int64(console.loginHours)
        var login = ProviderLogin(principal, endSeconds: end, redirectURI: redirectURI)
        let cookie = try extend(&login, by: principal, of: token, in: answer, seal)
        request.notes?.logIn(principal)
        return Reply.withoutContent.withCookie(cookie, seconds: end - nowSeconds)
    }

    /// Asks the provider only if that is due, so the tabs after the first find nothing to do.
    private func renewLogin(_ request: Request) async throws -> Reply {
        request.notes?.markAsRoutine()
        guard let cookie = request.cookie(ConsoleSession.cookie) else {
            throw Problem.unauthorized(TokenError.loginEnded.description)
        }
        await provider?.refresh(for: cookie)?.value
        let found = providerLogin(of: request)
        guard let provider, let seal = verifier.logins, var login = found, let refreshToken = login.refreshToken,
            nowSeconds < login.endSeconds, !services.access.isRevoked(login.principal),
            nowSeconds >= login.renewalSeconds || (try? verified(cookie)) == nil
        else { return try session(of: try verified(cookie), found) }

        let answer = try await provider.renew(refreshToken)
        guard answer.hasToken else {
            let reply = Problem.unauthorized("the identity provider does not renew the login: \(answer.reason)").reply
            // Other errors concern the client, not the person.
            return answer.error == "invalid_grant" ? reply.withCookie("", seconds: 0) : reply
        }
        let earlier = login.principal
        let access = await accessTokenWithRole(in: answer)
        // A renewal need not bring an ID token (OpenID Connect Core, section 12.2). The last one's roles then stay.
        let fallback: String? = answer.idToken ?? (login.hasRolesOfIDToken ? nil : answer.accessToken)
        let token: String? = access ?? fallback
        var principal = Principal(
            subject: earlier.subject, roles: earlier.roles, validUntilSeconds: nowSeconds + answer.lifetimeSeconds)
        if let token { principal = try verified(token) }
        guard principal.subject == earlier.subject else {
            let problem = Problem.unauthorized("the identity provider has renewed the login for another subject")
            return problem.reply.withCookie("", seconds: 0)
        }
        let renewed = try extend(&login, by: principal, of: token, in: answer, seal)
        if principal.roles != earlier.roles { request.notes?.logIn(login.principal) }
        return try session(of: login.principal, login).withCookie(renewed, seconds: login.endSeconds - nowSeconds)
    }

    /// An access token may be opaque, or for another application. Waits for new keys that either token names.
    private func accessTokenWithRole(in answer: ProviderAnswer) async -> String? {
        for case let token? in [answer.accessToken, answer.idToken] { await provider?.refresh(for: token)?.value }
        guard let token = answer.accessToken, (try? verified(token))?.roles.isEmpty == false else { return nil }
        return token
    }

    /// Takes the provider's answer into the login, and returns the cookie's value.
    private func extend(
        _ login: inout ProviderLogin, by principal: Principal, of token: String?, in answer: ProviderAnswer,
        _ seal: LoginSeal
    ) throws -> String {
        login.extend(by: principal, token: token, lifetimeSeconds: answer.lifetimeSeconds, nowSeconds: nowSeconds)
        login.hasRolesOfIDToken = token != answer.accessToken
        login.refreshToken = answer.refreshToken ?? login.refreshToken
        login.idToken = answer.idToken ?? login.idToken
        if try seal.text(of: login).utf8.count > Self.usualCookieBytes { login.idToken = nil }
        let isTooLong = try seal.text(of: login).utf8.count > Self.maxCookieBytes
        if isTooLong || login.refreshToken == nil {
            login.refreshToken = nil
            let reason =
                isTooLong
                ? "the refresh token does not fit into a cookie"
                : "the provider gave no refresh token; it may need the scope offline_access"
            provider?.logger.warning("a login will end with its token", metadata: ["reason": "\(reason)"])
        }
        let cookie = try seal.text(of: login)
        guard cookie.utf8.count <= Self.maxCookieBytes else {
            throw Problem.invalid("redirect_uri", "is too long for a cookie")
        }
        return cookie
    }

    private func providerLogin(of request: Request) -> ProviderLogin? {
        request.cookie(ConsoleSession.cookie).flatMap { verifier.logins?.login(in: $0) }
    }

    private func session(of principal: Principal, _ login: ProviderLogin?, isLocal: Bool = false) throws -> Reply {
        var document = ConsoleSession(
            subject: principal.subject, roles: principal.roles.map(\.rawValue).sorted(), local: isLocal)
        if let login, login.refreshToken != nil, !isLocal {
            document.renewInSeconds = max(0, login.renewalSeconds - nowSeconds)
        }
        return try .json(document)
    }
}

extension Reply {
    fileprivate static var withoutContent: Reply {
        Reply(.noContent, completeFields: [.cacheControl: "no-store"], body: ByteBuffer())
    }

    fileprivate func withCookie(_ value: String, seconds: Int64) -> Reply {
        var reply = self
        reply.fields[.setCookie] =
            "\(ConsoleSession.cookie)=\(value); Path=/; Max-Age=\(max(0, seconds)); HttpOnly; Secure; SameSite=Strict"
        return reply
    }
}
