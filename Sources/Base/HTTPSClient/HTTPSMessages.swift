import Foundation
package import NIOCore
package import NIOHTTP1

/// The head of a request.
package struct HTTPSRequest: Sendable {
    let method: String
    let path: String
    let fields: HTTPHeaders

    /// `wait` asks for the decision instead of a receipt.
    package init(
        _ method: String, _ path: String, token: String?, contentType: String? = nil, wait: Bool = false,
        fields: [String: String] = [:]
    ) {
        self.method = method
        self.path = path
        var headers = HTTPHeaders()
        if let token { headers.add(name: "authorization", value: "Bearer \(token)") }
        if let contentType { headers.add(name: "content-type", value: contentType) }
        if wait { headers.add(name: "prefer", value: "wait") }
        for (name, value) in fields { headers.add(name: name, value: value) }
        self.fields = headers
    }

    /// For a part of a path, or a value of a query.
    package static func escaped(_ text: String) -> String {
        let plain = CharacterSet(charactersIn: "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~")
        return text.addingPercentEncoding(withAllowedCharacters: plain) ?? text
    }
}

/// A complete answer.
package struct HTTPSResponse: Sendable {
    package var status: Int
    package var headers: HTTPHeaders
    package var body: ByteBuffer

    package init(status: Int = 0, headers: HTTPHeaders = [:], body: ByteBuffer = ByteBuffer()) {
        self.status = status
        self.headers = headers
        self.body = body
    }

    package var isSuccess: Bool { (200..<300).contains(status) }

    package var retryAfterSeconds: Int? { headers.first(name: "retry-after").flatMap { Int($0) } }

    /// How long to wait if a node has refused the request because the token's subject is above its rate; else nil.
    package var rateLimitPause: Duration? {
        guard status == 429, problemType == "urn:redoubt:problem:rate-limited" else { return nil }
        return .seconds(max(1, retryAfterSeconds ?? 1))
    }

    /// The body as text, for messages; at most 2,000 characters.
    package var text: String { String(String(buffer: body).prefix(2_000)) }

    /// The body as a JSON object; nil if it is something else.
    package var object: [String: Any]? {
        (try? JSONSerialization.jsonObject(with: Data(body.readableBytesView))) as? [String: Any]
    }

    /// The `type` of a problem document; nil for another body.
    package var problemType: String? { object?["type"] as? String }

    /// The detail of a problem document with its first few faults, or else the start of the body.
    package var problem: String { problem(place: { "line \($0)" }) }

    /// As `problem`.
    ///
    /// - Parameter place: names a line of the request.
    package func problem(place: (Int) -> String) -> String {
        guard let object else { return text.isEmpty ? "without a body" : text }
        let words = [object["title"], object["detail"]].compactMap { $0 as? String }
        guard !words.isEmpty else { return text }
        let faults = (object["errors"] as? [[String: Any]] ?? []).prefix(3).map { fault in
            let line = (fault["line"] as? Int).map(place)
            let parts = [line, fault["field"] as? String].compactMap { $0 }
            // The detail of a single invalid field says the same.
            if words.last == "\(parts.joined()) \(fault["detail"] ?? "")" { return "" }
            return " [\(parts.joined(separator: ", ")): \(fault["detail"] ?? "")]"
        }
        return words.joined(separator: ": ") + faults.joined()
    }
}
