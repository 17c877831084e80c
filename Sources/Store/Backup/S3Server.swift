import Basics
import Foundation
import HTTPSClient
import NIOCore

/// Sends signed requests to S3, and repeats them while it has trouble. Calls block, and may come from several threads.
final class S3Server: Sendable {
    private struct State {
        /// Until then trouble is more likely a wrong setting, and nothing is lost by saying so at once.
        var hasAnswered = false
        /// When the present trouble was last reported.
        var reported: ContinuousClock.Instant?
    }

    private static let attempts = 3
    private static let longestPause = Duration.seconds(15)
    private static let reportInterval = Duration.seconds(5)
    private static let staleKeyCodes: Set<String> = [
        "ExpiredToken", "InvalidToken", "InvalidTokenId", "InvalidAccessKeyId", "SignatureDoesNotMatch",
    ]

    private let endpoint: HTTPSEndpoint
    /// "/" or "/bucket/".
    private let root: String
    private let region: String
    private let options: S3Options
    private let client: HTTPSClient
    private let login: S3Login
    private let state = Monitor(State())

    /// Sends nothing yet.
    init(bucket: String, options: S3Options) throws {
        let environment = ProcessInfo.processInfo.environment.filter { !$0.value.isEmpty }
        let region = options.region ?? environment["AWS_REGION"] ?? environment["AWS_DEFAULT_REGION"] ?? "us-east-1"
        let own = try Self.named(
            options.endpoint ?? environment["AWS_ENDPOINT_URL_S3"] ?? environment["AWS_ENDPOINT_URL"], of: "S3")
        // AWS's certificates do not cover a name with dots as a host.
        let isInPath = own != nil || bucket.contains(".")
        let host = "s3.\(region).amazonaws.com"
        let endpoint = own ?? HTTPSEndpoint(host: isInPath ? host : "\(bucket).\(host)", port: 443)
        client =
            try options.authorityPath.map { try HTTPSClient(authorityPath: $0) }
            ?? HTTPSClient(additionalAuthorityPaths: environment["AWS_CA_BUNDLE"].map { [$0] } ?? [])
        // A token that is meant for another server must not go to AWS.
        let other = own?.host.hasSuffix(".amazonaws.com") == true ? nil : own
        let tokenService = try Self.named(environment["AWS_ENDPOINT_URL_STS"], of: "STS") ?? other
        login = try S3Login(
            options, environment: environment, client: client,
            tokenService: tokenService ?? HTTPSEndpoint(host: "sts.\(region).amazonaws.com", port: 443))
        root = isInPath ? "/\(bucket)/" : "/"
        self.endpoint = endpoint
        self.region = region
        self.options = options
    }

    private static func named(_ text: String?, of service: String) throws -> HTTPSEndpoint? {
        guard let text else { return nil }
        if let endpoint = HTTPSEndpoint(text, allowsPlainHTTP: true) { return endpoint }
        throw BackupError("the endpoint of \(service) must be https://HOST:PORT or http://HOST:PORT, without a path")
    }

    /// Returns the last answer, which may be a refusal.
    func send(
        _ method: String, _ key: String, query: [String: String] = [:], fields: [String: String] = [:],
        body: [UInt8] = []
    ) throws -> HTTPSResponse {
        let request = S3Request(
            method: method, host: endpoint.authority, path: root + key, query: query, fields: fields, body: body)
        let buffer = ByteBuffer(bytes: body)
        let deadline = ContinuousClock.now + .seconds(options.patienceSeconds)
        var (attempt, pause) = (1, Duration.milliseconds(200))
        while true {
            // After a failure the other kept connections may be dead too, and each would cost a time-out.
            let outcome = Result<HTTPSResponse, any Error> {
                try exchange(request, buffer, over: attempt == 1 ? .kept : .own)
            }
            guard let trouble = Self.trouble(of: outcome) else {
                let response = try outcome.get()
                if attempt > 1, state.withLock({ $0.reported.take() }) != nil { options.report?("S3 answers again.") }
                return response
            }
            let left: Duration = state.withLock({ $0.hasAnswered }) ? deadline - ContinuousClock.now : .zero
            guard attempt < Self.attempts || left > .zero else { return try outcome.get() }
            if left > .zero { report(trouble, left: left) }
            let asked = Duration.seconds((try? outcome.get().retryAfterSeconds) ?? 0)
            // At random, so that requests which failed together do not return together.
            let wait = max(pause * Double.random(in: 0.7...1), asked)
            Thread.sleep(forTimeInterval: min(wait, Self.longestPause, max(left, .milliseconds(400))) / .seconds(1))
            (attempt, pause) = (attempt + 1, min(pause * 2, Self.longestPause))
        }
    }

    private func exchange(
        _ unsigned: S3Request, _ body: ByteBuffer, over connection: HTTPSClient.Connection, mayRenew: Bool = true
    ) throws -> HTTPSResponse {
        let credentials = try login.credentials()
        let fields = unsigned.signedFields(credentials, region: region, nowMicroseconds: wallClockMicroseconds())
        let request = HTTPSRequest(unsigned.method, unsigned.target, token: nil, fields: fields)
        let timeout = TimeAmount.milliseconds(Int64(options.timeoutMilliseconds))
        let response = try blockUntilDone { [client, endpoint] in
            try await client.request(request, to: endpoint, body: body, timeout: timeout, over: connection)
        }
        state.withLock { $0.hasAnswered = true }
        guard mayRenew, Self.staleKeyCodes.contains(response.s3Code), login.expire(credentials) else { return response }
        return try exchange(unsigned, body, over: connection, mayRenew: false)
    }

    /// Nil unless another attempt may end better.
    private static func trouble(of outcome: Result<HTTPSResponse, any Error>) -> String? {
        switch outcome {
        case .success(let response):
            let isBusy = response.status >= 500 ? response.status != 501 : [408, 409, 429].contains(response.status)
            return isBusy || response.s3Code == "RequestTimeout" ? response.s3Reason : nil
        case .failure(let error):
            if case .handshake(_, _, isLasting: true)? = error as? HTTPSError { return nil }
            return "\(error)"
        }
    }

    private func report(_ trouble: String, left: Duration) {
        let isDue = state.withLock { (state: inout State) -> Bool in
            if let last = state.reported, ContinuousClock.now < last + Self.reportInterval { return false }
            state.reported = ContinuousClock.now
            return true
        }
        if isDue { options.report?("Waiting for S3, for up to \(left.components.seconds + 1) s more: \(trouble)") }
    }
}

extension HTTPSResponse {
    /// Nil if the body is no whole document.
    var xml: S3Element? { S3Element(document: Array(buffer: body)) }

    /// The code of a refusal, or "".
    var s3Code: String { isSuccess ? "" : xml?.texts(of: "Code").first ?? "" }

    /// The status with the server's words.
    var s3Reason: String {
        let words = ["Code", "Message"].flatMap { xml?.texts(of: $0) ?? [] }
        return "\(status) " + (words.isEmpty ? "without an answer of S3" : words.joined(separator: ": "))
    }
}
