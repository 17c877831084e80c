import API
package import HTTPSClient
import NIOCore

/// The nodes of a cluster, and a token that they accept.
package struct ClusterClient: Sendable {
    package let client: HTTPSClient
    package let endpoints: [HTTPSEndpoint]
    package let token: String

    /// The same cluster, with these nodes first.
    func asking(first: [HTTPSEndpoint]) -> ClusterClient {
        ClusterClient(
            client: client, endpoints: first + endpoints.filter { !first.contains($0) }, token: token)
    }

    /// Asks one node after the other until one does it: any of them can. Repeats that while no leader is known or another
    /// change is under way, until the time is up.
    package func send<Answer: Decodable>(_ request: AdministrationRequest, patienceSeconds: Int = 10) async throws
        -> Answer
    {
        try await response(to: request, patienceSeconds: patienceSeconds).decoded()
    }

    /// Like `send`, for an answer that is passed on as it is.
    package func response(to request: AdministrationRequest, patienceSeconds: Int = 10) async throws -> HTTPSResponse {
        let deadline = ContinuousClock.now + .seconds(patienceSeconds)
        var interruption: String?
        var progress = ProgressLine()
        defer { progress.finish() }
        while true {
            var unreachable: [String] = []
            var untrusted: [String] = []
            var refusal: AdministrationFailure?
            for endpoint in endpoints {
                do {
                    return try await response(to: request, at: endpoint)
                } catch AdministrationFailure.unreachable(let reasons) {
                    unreachable += reasons
                } catch AdministrationFailure.untrusted(let reasons) {
                    untrusted += reasons
                } catch AdministrationFailure.unknown(let reason) {
                    interruption = reason
                    unreachable.append(reason)
                } catch let failure as AdministrationFailure {
                    guard failure.isTemporary else { throw failure.after(interruption) }
                    refusal = failure
                }
            }
            if untrusted.count == endpoints.count { throw AdministrationFailure.untrusted(untrusted) }
            unreachable += untrusted
            guard ContinuousClock.now < deadline else {
                if let interruption { throw AdministrationFailure.unknown(interruption) }
                throw refusal ?? .unreachable(unreachable)
            }
            progress.show(fraction: nil, "waiting: \(refusal?.reason ?? unreachable.first ?? "no answer")")
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    /// Sends a request that must not be done twice to the first node that can be reached.
    func sendOnce<Answer: Decodable>(_ request: AdministrationRequest) async throws -> Answer {
        var unreachable: [String] = []
        for endpoint in endpoints {
            do {
                return try await send(request, to: endpoint)
            } catch AdministrationFailure.unreachable(let reasons) {
                unreachable += reasons
            } catch AdministrationFailure.untrusted(let reasons) {
                unreachable += reasons
            }
        }
        throw AdministrationFailure.unreachable(unreachable)
    }

    /// One try at one node. Throws `.unreachable` or `.untrusted` if the request did not leave, `.unknown` if there was no
    /// answer. While the token's subject is above its rate, waits for as long as the node asks, up to ten times.
    package func send<Answer: Decodable>(_ request: AdministrationRequest, to endpoint: HTTPSEndpoint) async throws
        -> Answer
    {
        try await response(to: request, at: endpoint).decoded()
    }

    private func response(to request: AdministrationRequest, at endpoint: HTTPSEndpoint) async throws -> HTTPSResponse {
        var response = try await exchange(request, with: endpoint)
        for _ in 0..<10 {
            guard let pause = response.rateLimitPause else { break }
            var progress = ProgressLine()
            defer { progress.finish() }
            progress.show(fraction: nil, "waiting \(pause.components.seconds) s: the token's subject is above its rate")
            try await Task.sleep(for: pause)
            response = try await exchange(request, with: endpoint)
        }
        guard response.isSuccess else { throw AdministrationFailure(response, endpoint) }
        if let awaited = AwaitedApproval(response) { throw awaited }
        return response
    }

    private func exchange(_ request: AdministrationRequest, with endpoint: HTTPSEndpoint) async throws -> HTTPSResponse
    {
        let body = request.bytes.map { ByteBuffer(bytes: $0) } ?? request.body.map { ByteBuffer(string: $0) }
        let head = HTTPSRequest(
            request.method, request.path, token: token, contentType: body == nil ? nil : request.contentType,
            fields: request.fields)
        do {
            // A snapshot takes time, and so does a leader that hands over.
            return try await client.request(head, to: endpoint, body: body, timeout: .seconds(60))
        } catch {
            if case .handshake(_, _, isLasting: true) = error {
                throw AdministrationFailure.untrusted([error.description])
            }
            throw error.mayBeSent ? AdministrationFailure.unknown(error.description) : .unreachable([error.description])
        }
    }
}

extension HTTPSResponse {
    package func decoded<Value: Decodable>(as type: Value.Type = Value.self) throws -> Value {
        do {
            return try JSONDocument.decode(type, from: body.readableBytesView)
        } catch is DecodingError {
            throw CommandFailure("This program cannot read the answer. Is that a node, and of the same version?")
        }
    }
}
