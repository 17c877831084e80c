import Foundation

/// A server's address.
package struct HTTPSEndpoint: Sendable, Hashable, CustomStringConvertible {
    package let host: String
    package let port: Int
    /// False for plain HTTP.
    package let isEncrypted: Bool

    package init(host: String, port: Int, isEncrypted: Bool = true) {
        self.host = host
        self.port = port
        self.isEncrypted = isEncrypted
    }

    /// Parses `https://host`, `https://host:port` or `https://[v6]:port`, with or without a slash at the end.
    package init?(_ text: String, allowsPlainHTTP: Bool = false) {
        guard let parts = URLComponents(string: text), let scheme = parts.scheme?.lowercased(),
            scheme == "https" || scheme == "http" && allowsPlainHTTP,
            ["", "/"].contains(parts.path), parts.user == nil, parts.query == nil, parts.fragment == nil,
            let host = parts.host?.trimmingCharacters(in: ["[", "]"]), !host.isEmpty
        else { return nil }
        let port = parts.port ?? (scheme == "https" ? 443 : 80)
        guard (1...65_535).contains(port) else { return nil }
        self.init(host: host, port: port, isEncrypted: scheme == "https")
    }

    /// The value of the Host header.
    package var authority: String {
        let name = host.utf8.contains(UInt8(ascii: ":")) ? "[\(host)]" : host
        return port == (isEncrypted ? 443 : 80) ? name : "\(name):\(port)"
    }

    package var description: String { "\(isEncrypted ? "https" : "http")://\(authority)" }
}
