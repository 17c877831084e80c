import NIOHTTP1

/// A path of the API with its routes.
final class RoutePath: Sendable {
    /// Identifies the path in metrics.
    let number: Int
    let template: String
    private let routes: [Route]
    private let parts: [Substring]

    private init(_ number: Int, _ template: String) {
        self.number = number
        self.template = template
        routes = Route.all.filter { $0.path == template }
        parts = template.split(separator: "/", omittingEmptySubsequences: false)
    }

    /// HEAD is answered like GET, without the body.
    func route(_ method: HTTPMethod) -> Route? {
        routes.first { $0.method == method || (method == .HEAD && $0.method == .GET) }
    }

    var allowedMethods: String {
        (routes.map(\.method.rawValue) + (route(.HEAD) == nil ? [] : ["HEAD"])).joined(separator: ", ")
    }

    private static let all = Route.all.map(\.path).reduce(into: [String]()) { if $0.last != $1 { $0.append($1) } }
        .enumerated().map { RoutePath($0, $1) }
    private static let plain = Dictionary(
        uniqueKeysWithValues: all.filter { !$0.template.contains("{") }.map { ($0.template[...], $0) })
    private static let patterns = all.filter { $0.template.contains("{") }
    private static let transactions = plain["/transactions"]!

    /// The path of a request and its parameters, which are not decoded and never empty. A path without parameters takes
    /// precedence, then one that has the method: an entry of a list may have the name of a route.
    static func find(_ target: Substring, _ method: HTTPMethod) -> (path: RoutePath?, parameters: [Substring]) {
        // This path is about a thousand times as frequent as all others.
        if target == "/transactions" { return (transactions, []) }
        if let path = plain[target] { return (path, []) }
        let parts = target.split(separator: "/", omittingEmptySubsequences: false)
        var found: (RoutePath?, [Substring]) = (nil, [])
        for path in patterns where path.parts.count == parts.count {
            guard let parameters = path.parameters(parts) else { continue }
            if path.route(method) != nil { return (path, parameters) }
            found = (path, parameters)
        }
        return found
    }

    private func parameters(_ given: [Substring]) -> [Substring]? {
        var parameters: [Substring] = []
        for (part, wanted) in zip(given, parts) {
            if wanted.hasPrefix("{") {
                guard !part.isEmpty else { return nil }
                parameters.append(part)
            } else if part != wanted {
                return nil
            }
        }
        return parameters
    }
}

extension Gateway {
    /// Method and path of every route, such as "GET /alerts/{id}". For tests.
    package static var routes: [String] { Route.all.map { "\($0.method.rawValue) \($0.path)" } }
}
