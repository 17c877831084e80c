import API
import Basics
import Coordinator
import HTTPTypes
import Ledger
import NIOHTTP1
import Security
import Services

/// An error in the form that clients get (RFC 9457).
struct Problem: Error {
    struct Kind: Sendable {
        /// The last part of the problem's type.
        let name: String
        let status: HTTPResponse.Status
        let title: String

        private init(_ name: String, _ status: HTTPResponse.Status, _ title: String) {
            self.name = name
            self.status = status
            self.title = title
        }

        static let malformedDocument = Kind(
            "malformed-document", .badRequest, "The body is not the JSON that is expected")
        static let malformedRequest = Kind("malformed-request", .badRequest, "The request is not valid HTTP")
        static let unauthorized = Kind("unauthorized", .unauthorized, "A valid bearer token is required")
        static let forbidden = Kind("forbidden", .forbidden, "The token's roles do not allow this")
        static let foreignRequest = Kind("foreign-request", .forbidden, "The request may come from another origin")
        static let notFound = Kind("not-found", .notFound, "There is no such thing")
        static let methodNotAllowed = Kind("method-not-allowed", .methodNotAllowed, "The method is not allowed here")
        static let idempotencyKeyReused = Kind(
            "idempotency-key-reused", .conflict, "The idempotency key belongs to another request")
        static let transactionIDReused = Kind(
            "transaction-id-reused", .conflict, "A transaction id belongs to another transaction")
        static let referenceReused = Kind("reference-reused", .conflict, "A reference belongs to another transaction")
        static let outcomeDiffers = Kind("outcome-differs", .conflict, "The transaction has another outcome")
        static let tooLarge = Kind("too-large", .contentTooLarge, "The request is too large")
        static let targetTooLong = Kind("target-too-long", .uriTooLong, "The request target is too long")
        static let unsupportedContentType = Kind(
            "unsupported-content-type", .unsupportedMediaType, "The content type is not supported")
        static let unsupportedContentEncoding = Kind(
            "unsupported-content-encoding", .unsupportedMediaType, "The content encoding is not supported")
        static let wrongShard = Kind("wrong-shard", .misdirectedRequest, "The customer belongs to another cluster")
        static let invalidFields = Kind("invalid-fields", .unprocessableContent, "Fields of the body are invalid")
        static let invalidRules = Kind("invalid-rules", .unprocessableContent, "The rules cannot be used")
        static let invalidRequest = Kind(
            "invalid-request", .unprocessableContent, "Parts of the request are invalid")
        static let overloaded = Kind("overloaded", .tooManyRequests, "The node has too much to do")
        static let rateLimited = Kind("rate-limited", .tooManyRequests, "The client is above its rate")
        static let headersTooLarge = Kind(
            "headers-too-large", .requestHeaderFieldsTooLarge, "The request's headers are too large")
        static let internalError = Kind(
            "internal-error", .internalServerError, "The node failed to handle the request")
        static let unavailable = Kind("unavailable", .serviceUnavailable, "The cluster cannot do this now")
        static let outcomeUnknown = Kind(
            "outcome-unknown", .serviceUnavailable, "It is not known whether the request was taken")
        /// The request could take effect twice if it is repeated. Some HTTP clients repeat a POST by themselves after
        /// status 503.
        static let outcomeUnknownOnce = Kind("outcome-unknown", .gatewayTimeout, outcomeUnknown.title)

        static func conflict(_ code: ConflictCode) -> Kind {
            Kind(code.rawValue, code == .preconditionFailed ? .preconditionFailed : .conflict, code.title)
        }
    }

    let kind: Kind
    let detail: String
    var faults: [InputFault] = []
    var retryAfterSeconds: Int?
    var fields: HTTPFields = [:]
    /// The id under which the node's log has more about an internal error.
    var requestID: String?
    var owners: CustomerOwners?
    /// The reason why a change needs a confirmation.
    var trial: ChangeTrial?

    init(
        _ kind: Kind, _ detail: String, faults: [InputFault] = [], retryAfterSeconds: Int? = nil,
        fields: HTTPFields = [:]
    ) {
        self.kind = kind
        self.detail = detail
        self.faults = faults
        self.retryAfterSeconds = retryAfterSeconds
        self.fields = fields
    }

    /// A fault of one parameter or header.
    static func invalid(_ field: String, _ detail: String) -> Problem {
        Problem(.invalidRequest, "\(field) \(detail)", faults: [InputFault(field: field, detail: detail)])
    }

    static let headersTooLarge = Problem(.headersTooLarge, "the headers are larger or more than is allowed")

    static func bodyTooLarge(_ limit: Int) -> Problem { Problem(.tooLarge, "the body is larger than \(limit) bytes") }

    static func unauthorized(_ detail: String, isTokenInvalid: Bool = false) -> Problem {
        let challenge = "Bearer realm=\"redoubt\"" + (isTokenInvalid ? ", error=\"invalid_token\"" : "")
        return Problem(.unauthorized, detail, fields: [.wwwAuthenticate: challenge])
    }

    /// Encoded by hand for speed, because an overloaded node sends many.
    var reply: Reply {
        var json = JSONWriter(capacity: 512)
        json.object { json in
            json.field("type", "urn:redoubt:problem:\(kind.name)")
            json.field("title", kind.title)
            json.field("status", kind.status.code)
            json.field("detail", detail)
            if let requestID { json.field("request_id", requestID) }
            owners?.write(into: &json)
            if let trial, let document = try? JSONDocument.encode(trial) {
                json.name("trial")
                json.json(document)
            }
            guard !faults.isEmpty else { return }
            json.name("errors")
            json.array(faults) { json, fault in
                json.object { json in
                    if let line = fault.line { json.field("line", line) }
                    if let column = fault.column { json.field("column", column) }
                    if let field = fault.field { json.field("field", field) }
                    json.field("detail", fault.detail)
                }
            }
        }
        var reply = Reply(kind.status, json.bytes, contentType: "application/problem+json")
        if let retryAfterSeconds { reply.fields[.retryAfter] = String(max(1, retryAfterSeconds)) }
        for field in fields { reply.fields.append(field) }
        return reply
    }
}

extension Problem {
    init(_ error: TransactionParserError) {
        switch error {
        case .tooLarge(let limit): self = .bodyTooLarge(limit)
        case .syntax(let offset, let reason): self.init(.malformedDocument, "not JSON at byte \(offset): \(reason)")
        case .fields(let fields): self.init(fields)
        }
    }

    init(_ error: TransactionBatchError) {
        switch error {
        case .tooLarge(let limit): self = .bodyTooLarge(limit)
        case .tooManyLines(let limit): self.init(.tooLarge, "the batch has more than \(limit) transactions")
        case .empty: self.init(.malformedDocument, "the batch holds no transaction")
        case .faults(let listed, let total, let hasSyntaxFault):
            let listing = total > listed.count ? ", of which the first \(listed.count) are listed" : ""
            self.init(
                hasSyntaxFault ? .malformedDocument : .invalidFields,
                "nothing of the batch was taken: it has \(total) \(total == 1 ? "fault" : "faults")\(listing)",
                faults: listed)
        }
    }

    init(_ fields: [InvalidField]) {
        self.init(
            .invalidFields, fields.count == 1 ? fields[0].description : "\(fields.count) fields are invalid",
            faults: fields.prefix(TransactionBatchParser.maxReportedFaults).map {
                InputFault(field: $0.field, detail: $0.reason)
            })
    }

    /// Nil if the client has disconnected.
    init?(_ error: HTTPParserError) {
        switch error {
        case .headerOverflow: self = .headersTooLarge
        case .closedConnection, .invalidEOFState: return nil
        default: self.init(.malformedRequest, "\(error)")
        }
    }

    /// - Parameter advice: how to find the outcome of a write after its deadline.
    init(outcomeUnknown kind: Kind, _ advice: String, retryAfterSeconds: Int? = nil) {
        self.init(
            kind, "the deadline passed before the outcome was known: \(advice)", retryAfterSeconds: retryAfterSeconds)
    }

    /// - Parameters:
    ///   - advice: how to find the outcome of a write after its deadline.
    ///   - requestID: logs an internal error and returns the id of the log message.
    init(_ error: BackendError, advice: String, requestID: () -> String) {
        switch error {
        case .unavailable(let reason, let seconds): self.init(.unavailable, reason, retryAfterSeconds: seconds)
        case .overloaded(let reason, let seconds): self.init(.overloaded, reason, retryAfterSeconds: seconds)
        case .deadlineExceeded: self.init(outcomeUnknown: .outcomeUnknown, advice, retryAfterSeconds: 1)
        case .idempotencyKeyReused:
            let detail = "was used before, with other content"
            self.init(
                .idempotencyKeyReused, "the Idempotency-Key \(detail)",
                faults: [InputFault(field: "Idempotency-Key", detail: detail)])
        case .transactionIDReused(let ids):
            self.init(
                .transactionIDReused, "nothing was taken: transaction ids were used before, with other content",
                faults: ids.prefix(TransactionBatchParser.maxReportedFaults).map {
                    InputFault(field: "transaction_id", detail: "\($0) was used before, with other content")
                })
        case .referenceReused(let references):
            self.init(
                .referenceReused,
                "nothing was taken: a reference names one attempt; put an order number that attempts share into \"fields\"",
                faults: references.prefix(TransactionBatchParser.maxReportedFaults).map {
                    InputFault(field: "reference", detail: "\"\($0)\" was used before, with other content")
                })
        case .invalid(let fields): self.init(fields)
        case .conflict(let code, let detail):
            self.init(.conflict(code), detail.isEmpty ? code.advice : "\(detail); \(code.advice)")
        case .notFound(let what): self.init(.notFound, "there is no \(what)")
        case .invalidRules(let faults):
            let others = faults.count - 1
            self.init(
                .invalidRules,
                (faults.first?.description ?? "") + (others > 0 ? "; and \(others) other\(others > 1 ? "s" : "")" : ""),
                faults: faults)
        case .internal:
            self.init(.internalError, "the fault is in the node's log under the request_id")
            self.requestID = requestID()
        }
    }
}
