import Foundation

/// Which connections go through a proxy, by the variables `HTTPS_PROXY` and `NO_PROXY`.
package struct ProxyRules: Sendable {
    package struct Server: Sendable, Equatable {
        package let endpoint: HTTPSEndpoint
        /// The value of Proxy-Authorization.
        package let authorization: String?
    }

    package static let direct = ProxyRules([:])
    package static let environment = ProxyRules(ProcessInfo.processInfo.environment)

    private let url: String?
    private let exceptions: [String]

    /// - Parameter local: exceptions beside `NO_PROXY`. At a proxy these would mean another machine.
    package init(_ variables: [String: String], local: String = "localhost,127.0.0.0/8,::1") {
        let given = variables.filter { !$0.value.isEmpty }
        url = given["https_proxy"] ?? given["HTTPS_PROXY"]
        let list = given["no_proxy"] ?? given["NO_PROXY"] ?? ""
        exceptions = "\(local),\(list)".lowercased().split { $0 == "," || $0.isWhitespace }.map { String($0) }
    }

    /// Nil for a direct connection.
    ///
    /// - Parameter address: the host's IP address, if the caller has looked it up.
    package func server(for endpoint: HTTPSEndpoint, at address: String? = nil) throws(HTTPSError) -> Server? {
        guard let url, endpoint.isEncrypted else { return nil }
        for host in [endpoint.host.lowercased(), address].compactMap({ $0 }) {
            if exceptions.contains(where: { Self.matches($0, host: host, port: endpoint.port) }) { return nil }
        }
        guard let server = Self.parse(url) else {
            // Without the value, which may hold a password.
            throw .handshake(endpoint, "HTTPS_PROXY must be http://[NAME:PASSWORD@]HOST:PORT", isLasting: true)
        }
        return server
    }

    private static func parse(_ url: String) -> Server? {
        guard var parts = URLComponents(string: url.contains("://") ? url : "http://" + url) else { return nil }
        let password = parts.password ?? ""
        let authorization = parts.user.map { "Basic " + Data("\($0):\(password)".utf8).base64EncodedString() }
        parts.password = nil
        parts.user = nil
        guard let text = parts.string, let endpoint = HTTPSEndpoint(text, allowsPlainHTTP: true), !endpoint.isEncrypted
        else { return nil }
        return Server(endpoint: endpoint, authorization: authorization)
    }

    private static func matches(_ exception: String, host: String, port: Int) -> Bool {
        if exception == "*" { return true }
        var name = exception
        if addressBytes(of: name) == nil, name.hasSuffix(":\(port)") { name.removeLast(":\(port)".count) }
        name = name.trimmingCharacters(in: ["*", ".", "[", "]"])
        guard let address = addressBytes(of: host) else {
            return ".\(host.trimmingCharacters(in: ["."]))".hasSuffix(".\(name)")
        }
        let range = name.components(separatedBy: "/")
        guard let start = addressBytes(of: range[0]), start.count == address.count else { return false }
        guard range.count > 1 else { return start == address }
        guard let bits = Int(range[1]), bits >= 0, bits <= 8 * address.count else { return false }
        return (0..<bits).allSatisfy { (bit: Int) -> Bool in
            let difference: UInt8 = start[bit / 8] ^ address[bit / 8]
            return difference.leadingZeroBitCount > bit % 8
        }
    }

    /// 4 or 16 bytes; nil if the text is no IP address.
    private static func addressBytes(of text: String) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: 16)
        if inet_pton(AF_INET, text, &bytes) == 1 { return Array(bytes.prefix(4)) }
        return inet_pton(AF_INET6, text, &bytes) == 1 ? bytes : nil
    }
}
