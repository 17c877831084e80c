import Basics
package import Foundation
import HTTPSClient
import Ledger
import NIOCore
import NIOHTTP1
import Security

/// Posts to webhooks: one attempt per call, only to allowed addresses. It does not follow redirects.
public final class WebhookSender: Sendable {
    /// The result of a request, for operators.
    public struct Report: Sendable, Equatable {
        public let outcome: AttemptOutcome
        /// Nil if there was no answer.
        public let status: Int?
        public let duration: Duration
    }

    private static let testID = "test"

    private let options: WebhookOptions
    private let resolver: any AddressResolver
    private let connections: WebhookConnections
    private let chatPace = ChatPace()

    public init(options: WebhookOptions = WebhookOptions(), resolver: any AddressResolver = SystemResolver()) {
        self.options = options
        self.resolver = resolver
        connections = WebhookConnections(options: options)
    }

    /// Makes one attempt to deliver an alert. `attempt` counts from 1.
    public func deliver(_ alert: OutgoingAlert, to endpoint: WebhookEndpoint, attempt: Int) async -> Report {
        if endpoint.isChat { await chatPace.awaitTurn(of: endpoint.name) }
        let body = endpoint.isChat ? alert.document : WebhookBody.alert(alert)
        return await post(body, id: alert.deliveryID, to: endpoint, attempt: attempt)
    }

    /// Sends one test message, so an operator can check the endpoint.
    public func test(_ endpoint: WebhookEndpoint) async -> Report {
        let body = endpoint.isChat ? SlackMessage.test(of: endpoint.name) : WebhookBody.test(endpoint.name)
        return await post(body, id: Self.testID, to: endpoint, attempt: 1)
    }

    private func post(_ body: [UInt8], id: String, to endpoint: WebhookEndpoint, attempt: Int) async -> Report {
        let begin = ContinuousClock.now
        do {
            let answer = try await withTimeLimit(options.timeout) { [self] in
                try await exchange(body, id: id, with: endpoint, attempt: attempt)
            }
            return Report(
                outcome: Self.outcome(of: answer, isChat: endpoint.isChat), status: answer.status,
                duration: ContinuousClock.now - begin)
        } catch {
            return Report(
                outcome: .failed(reason: Self.words(for: error).shortenedReason, retryAfter: nil), status: nil,
                duration: ContinuousClock.now - begin)
        }
    }

    private func exchange(
        _ body: [UInt8], id: String, with endpoint: WebhookEndpoint, attempt: Int
    ) async throws -> HTTPSResponse {
        let address = try await target(of: endpoint.url, attempt: attempt)
        let now = Int64(Date().timeIntervalSince1970)
        // Receivers of Standard Webhooks drop an id that they have seen, so each test has its own.
        let messageID = id == Self.testID ? "test_\(UUID().uuidString)" : id
        let request = HTTPSRequest(
            "POST", endpoint.url.requestTarget, token: nil, contentType: "application/json",
            fields: [
                "User-Agent": "redoubt", "Redoubt-Alert-Id": id, "Redoubt-Delivery-Attempt": "\(attempt)",
                WebhookSignature.headerName: WebhookSignature.header(
                    body: body, unixSeconds: now, secret: endpoint.secret),
                "webhook-id": messageID, "webhook-timestamp": "\(now)",
                "webhook-signature": StandardWebhookSignature.header(
                    id: messageID, body: body, unixSeconds: now,
                    secrets: [endpoint.secret, endpoint.nextSecret].compactMap { $0 }),
            ])
        return try await connections.send(
            request, body, to: .init(endpoint: endpoint.url.endpoint, address: address))
    }

    /// An allowed address of the host; each attempt uses the next one.
    private func target(of url: WebhookURL, attempt: Int) async throws -> NetworkAddress {
        let addresses =
            if let literal = NetworkAddress(url.host) { [literal] } else { try await resolver.addresses(of: url.host) }
        let allowed = addresses.filter { options.policy.objection(to: $0) == nil }
        guard !allowed.isEmpty else {
            let objection = addresses.lazy.compactMap { [policy = options.policy] in policy.objection(to: $0) }.first
            throw WebhookError.forbiddenTarget(objection ?? "it has no address")
        }
        return allowed[(attempt - 1) % allowed.count]
    }

    private static func outcome(of answer: HTTPSResponse, isChat: Bool) -> AttemptOutcome {
        let status = answer.status
        let retryAfter = answer.headers.first(name: "Retry-After").flatMap { RetryAfter.parse($0, now: Date()) }
        let cause = (isChat ? causeWord(in: answer) : nil).map { " (\($0))" } ?? ""
        return switch status {
        case 200...299: .delivered
        case 300...399: .failed(reason: "answered \(status); redirects are not followed", retryAfter: retryAfter)
        case 410: .refused(reason: "answered 410 Gone" + cause)
        // While a receiver is deployed or misconfigured, it may answer anything.
        default: .failed(reason: "answered \(status)" + cause, retryAfter: retryAfter)
        }
    }

    /// Slack names the cause in one word, such as channel_not_found. Any other body may be private, and is not shown.
    private static func causeWord(in answer: HTTPSResponse) -> String? {
        let word = String(buffer: answer.body).trimmingCharacters(in: .whitespacesAndNewlines)
        let isWord = 1...64 ~= word.utf8.count && word.allSatisfy { $0.isASCII && $0.isLowercase || $0 == "_" }
        return isWord ? word : nil
    }

    private static func words(for error: any Error) -> String {
        switch error {
        case is CancellationError: "was cut short"
        case is TimeLimitExceeded: "did not answer in time"
        case HTTPSError.timeout: "did not answer in time"
        case HTTPSError.unreachable(_, let reason), HTTPSError.connection(_, let reason),
            HTTPSError.handshake(_, let reason, _),
            HTTPSError.malformed(_, let reason):
            "could not be reached: \(reason)"
        case let error as WebhookError: "\(error)"
        case let error as ResolutionError: "\(error)"
        default: "could not be reached: \(error)"
        }
    }
}

/// The body of a request: an object with a `type`.
enum WebhookBody {
    /// Receivers drop duplicates by the id, and sort alerts by the position.
    static func alert(_ alert: OutgoingAlert) -> [UInt8] {
        let type = (alert.event ?? .alert).name
        var json = JSONWriter(capacity: alert.document.count + 128)
        json.object {
            $0.field("type", type)
            $0.field("id", alert.deliveryID)
            $0.field("position", "\(alert.position)")
            $0.name(dynamic: type)
            $0.json(alert.document)
        }
        return json.bytes
    }

    static func test(_ name: String) -> [UInt8] {
        var json = JSONWriter()
        json.object {
            $0.field("type", "test")
            $0.field("webhook", name)
        }
        return json.bytes
    }
}

/// The header that lets a receiver verify a delivery's sender, content and time: `t=<unix seconds>,v1=<hex>`, where v1
/// is the HMAC-SHA256 of `<unix seconds>.<body>`.
package enum WebhookSignature {
    package static let headerName = "Redoubt-Signature"

    package static func header(body: [UInt8], unixSeconds: Int64, secret: [UInt8]) -> String {
        let code = MessageAuthentication.code(of: Array("\(unixSeconds).".utf8) + body, key: secret)
        return "t=\(unixSeconds),v1=\(hexadecimal(code))"
    }
}

/// The header `webhook-signature` of Standard Webhooks: for each secret `v1,<base64>`, the HMAC-SHA256 of
/// `<id>.<unix seconds>.<body>`.
package enum StandardWebhookSignature {
    private static let prefix = Array("whsec_".utf8)
    private static let alphabet = Set("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)

    package static func header(id: String, body: [UInt8], unixSeconds: Int64, secrets: [[UInt8]]) -> String {
        let message = Array("\(id).\(unixSeconds).".utf8) + body
        return secrets.map {
            "v1," + Data(MessageAuthentication.code(of: message, key: key(of: $0))).base64EncodedString()
        }
        .joined(separator: " ")
    }

    /// What follows `whsec_`, decoded, if that is Base64 with or without padding. Any other secret is its own key.
    package static func key(of secret: [UInt8]) -> [UInt8] {
        guard secret.starts(with: prefix) else { return secret }
        let padding = UInt8(ascii: "=")
        var digits = Array(secret.dropFirst(prefix.count))
        while digits.last == padding { digits.removeLast() }
        guard !digits.isEmpty, digits.count % 4 != 1, digits.allSatisfy({ alphabet.contains($0) }) else {
            return secret
        }
        while digits.count % 4 != 0 { digits.append(padding) }
        return Data(base64Encoded: Data(digits)).map { [UInt8]($0) } ?? secret
    }
}

/// The header in which a receiver requests a pause (RFC 9110, section 10.2.3).
package enum RetryAfter {
    private static let limit = 86_400
    /// The three forms of RFC 9110, section 5.6.7: `Sun, 06 Nov 1994 08:49:37 GMT`, `Sunday, 06-Nov-94 08:49:37 GMT` and
    /// `Sun Nov  6 08:49:37 1994`.
    private static let dateFormats = [
        "EEE, dd MMM yyyy HH:mm:ss 'GMT'", "EEEE, dd-MMM-yy HH:mm:ss 'GMT'", "EEE MMM d HH:mm:ss yyyy",
    ]

    /// Accepts seconds or a date; nil for anything else. 0 to one day.
    package static func parse(_ text: String, now: Date) -> Duration? {
        let text = text.trimmingCharacters(in: .whitespaces)
        if !text.isEmpty, text.utf8.allSatisfy({ (48...57).contains($0) }) {
            return .seconds(min(Int(text) ?? limit, limit))
        }
        let format = DateFormatter()
        format.locale = Locale(identifier: "en_US_POSIX")
        format.timeZone = .gmt
        // The third form fills a short day with a space.
        let date = text.split(separator: " ").joined(separator: " ")
        return dateFormats.lazy.compactMap { pattern in
            format.dateFormat = pattern
            return format.date(from: date)
        }.first.map { .seconds(min(limit, max(0, Int($0.timeIntervalSince(now).rounded(.up))))) }
    }
}
