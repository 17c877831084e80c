import NIOHTTP1

/// Keeps other programs on this machine away from the console's port.
///
/// Every local user can connect to the port, and the proxy adds a token to each request. So the printed link has a
/// random secret. The browser exchanges it for a cookie, and the proxy serves only requests with that cookie.
package struct ConsoleSecret: Sendable {
    /// Where the browser goes once it has the cookie.
    static let home = "/console/"
    private static let linkPrefix = home + "?secret="
    private static let characters = Array("0123456789abcdef")
    /// In hexadecimal digits: 256 bits.
    private static let length = 64

    package let port: Int
    private let text: String

    init(port: Int) {
        self.port = port
        var generator = SystemRandomNumberGenerator()
        text = String((0..<Self.length).compactMap { _ in Self.characters.randomElement(using: &generator) })
    }

    package var link: String { "http://localhost:\(port)\(Self.linkPrefix)\(text)" }

    /// The value of the header Set-Cookie.
    var cookie: String { "\(cookiePrefix)\(text); Path=/; HttpOnly; SameSite=Strict" }

    /// Browsers share cookies among the ports of a host, so each console needs a name of its own.
    private var cookiePrefix: String { "redoubt-console-\(port)=" }

    func isInLink(of request: HTTPRequestHead) -> Bool {
        request.method == .GET && follows(Self.linkPrefix, in: request.uri[...])
    }

    func isInCookie(of request: HTTPRequestHead) -> Bool {
        let cookies = request.headers["cookie"].flatMap { $0.split(separator: ";") }
        return cookies.contains { cookie in follows(cookiePrefix, in: cookie.drop { $0 == " " }) }
    }

    /// Whether the candidate is the prefix and then the secret. The duration reveals nothing about the secret.
    private func follows(_ prefix: String, in candidate: Substring) -> Bool {
        guard candidate.utf8.starts(with: prefix.utf8) else { return false }
        let given = candidate.utf8.dropFirst(prefix.utf8.count)
        guard given.count == Self.length else { return false }
        return zip(given, text.utf8).reduce(0) { difference, pair in difference | (pair.0 ^ pair.1) } == 0
    }
}
