import Coordinator
import HTTPTypes
import NIOCore
import NIOHTTP1
import Security

/// A request. Its body is complete when the route's handler runs.
struct Request: Sendable {
    let head: HTTPRequestHead
    /// Empty if the route ignores it.
    var body = ByteBuffer()
    /// The memory for the body. Nil if the route ignores it.
    var reservation: BodyReservation?
    /// Nil if the API does not have the path.
    let path: RoutePath?
    /// Nil if the path does not have the method.
    let route: Route?
    /// The path's parameters, not decoded.
    let parameters: [Substring]
    /// The query without the question mark; may be empty.
    let rawQuery: Substring
    /// The body's length according to the head: zero if the body comes in chunks, `Int.max` if the field is invalid.
    let declaredLength: Int
    /// When the head arrived, on the monotonic clock.
    let startNanoseconds: Int64

    /// Whether the request came to the port for health checks, which only probes and Prometheus may reach.
    var isAtHealthPort = false
    /// Set before the route's handler runs, except for routes without authentication.
    var principal = Principal(subject: "", roles: [])
    var query = QueryParameters()
    /// Set if the request has an Idempotency-Key that the ledger keeps.
    var keyedAuthor: Author?
    /// For the handler; nil if the audit log does not record the request.
    var notes: AuditNotes?

    init(_ head: HTTPRequestHead, startNanoseconds: Int64) {
        self.head = head
        self.startNanoseconds = startNanoseconds
        declaredLength = head.headers.first(name: "content-length").map { Int($0) ?? .max } ?? 0
        let target = Self.originForm(head.uri)
        let path = target.prefix { $0 != "?" }
        (self.path, parameters) = RoutePath.find(path, head.method)
        route = self.path?.route(head.method)
        rawQuery = target[path.endIndex...].dropFirst()
    }

    /// The target without scheme and host, which clients may send too (RFC 9112, section 3.2.2).
    private static func originForm(_ target: String) -> Substring {
        guard target.utf8.first != UInt8(ascii: "/"), let scheme = target.firstRange(of: "://") else {
            return target[...]
        }
        let rest = target[scheme.upperBound...].drop { $0 != "/" && $0 != "?" }
        return rest.first == "/" ? rest : "/" + rest
    }

    /// Reserves memory for more bytes, such as those of an inflated body, until the request has ended. Throws status 429
    /// if the bodies of all requests take too much.
    func reserve(_ bytes: Int) throws(Problem) { try reservation?.add(bytes) }

    /// Adds a part of the body.
    ///
    /// - Parameter limit: for the whole body.
    mutating func append(_ part: inout ByteBuffer, limit: Int) throws(Problem) {
        guard reservation != nil else { return }
        let length = body.readableBytes + part.readableBytes
        guard length <= limit else { throw .bodyTooLarge(limit) }
        // A declared length is reserved already.
        if declaredLength == 0 { try reserve(part.readableBytes) }
        if body.readableBytes == 0 {
            body = part
        } else {
            body.reserveCapacity(max(length, declaredLength))
            body.writeBuffer(&part)
        }
    }

    /// The client offers another protocol. The gateway speaks none, and swift-nio's decoder reads nothing after such a
    /// request.
    var endsDecoding: Bool { head.method == .CONNECT || head.headers.contains(name: "upgrade") }

    /// The subject of the token.
    var subject: String { principal.subject }

    var author: Author { keyedAuthor ?? Author(subject) }

    /// The path's first parameter, not decoded.
    var parameter: Substring { parameters.first ?? "" }

    /// A decoded parameter of the path.
    func name(_ place: Int = 0) throws(Problem) -> String {
        guard let name = QueryParameters.decoded(parameters[place]) else {
            throw Problem(.notFound, "the path is not percent-encoded UTF-8")
        }
        return name
    }

    /// The first field with this name.
    subscript(name: HTTPField.Name) -> String? { head.headers.first(name: name.canonicalName) }

    /// The values of all fields with this name as one list (RFC 9110, section 5.3); nil if there are none.
    func list(_ name: HTTPField.Name) -> String? {
        let lines = head.headers[name.canonicalName]
        return lines.count > 1 ? lines.joined(separator: ", ") : lines.first
    }

    /// The client waits for status 100 before it sends the body.
    var expectsContinue: Bool {
        guard head.version == .http1_1, let expectation = self[.expect] else { return false }
        return expectation.lowercased() == "100-continue"
    }

    func idempotencyKey() throws(Problem) -> String? {
        guard let key = self[.idempotencyKey] else { return nil }
        guard (1...255).contains(key.utf8.count), key.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
            throw .invalid("Idempotency-Key", "must have 1 to 255 visible ASCII characters, without spaces")
        }
        return key
    }
}
