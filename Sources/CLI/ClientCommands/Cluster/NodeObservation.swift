package import API
package import HTTPSClient
import NIOCore

/// A node's answer, or why there is none.
package struct NodeObservation: Sendable {
    package let endpoint: HTTPSEndpoint
    package let report: Result<ClusterStatus, HTTPSError>
    /// `GET /health/ready` was answered with success.
    package let isReady: Bool
    package var reasonNotReady: String?

    package init(endpoint: HTTPSEndpoint, report: Result<ClusterStatus, HTTPSError>, isReady: Bool) {
        self.endpoint = endpoint
        self.report = report
        self.isReady = isReady
    }

    package var status: ClusterStatus? { try? report.get() }
}

extension ClusterClient {
    /// Asks every node how it sees the cluster. A node that is down costs no more than the timeout.
    package func observe(timeoutSeconds: Int64 = 3) async -> [NodeObservation] {
        await endpoints.concurrentMap { await observe($0, timeout: .seconds(timeoutSeconds)) }
    }

    /// The reports of the nodes that answer.
    package func reports(timeoutSeconds: Int64 = 2) async -> [ClusterStatus] {
        await observe(timeoutSeconds: timeoutSeconds).compactMap(\.status)
    }

    private func observe(_ endpoint: HTTPSEndpoint, timeout: TimeAmount) async -> NodeObservation {
        do {
            let cluster = try await client.request(
                HTTPSRequest("GET", "/cluster", token: token), to: endpoint, timeout: timeout)
            let ready = try await client.request(
                HTTPSRequest("GET", "/health/ready", token: token), to: endpoint, timeout: timeout)
            guard cluster.isSuccess else {
                throw HTTPSError.refused(endpoint, status: cluster.status, cluster.problem)
            }
            var observation = NodeObservation(
                endpoint: endpoint, report: .success(try cluster.decoded()), isReady: ready.isSuccess)
            observation.reasonNotReady = (try? ready.decoded(as: [String: String].self))?["reason"]
            return observation
        } catch {
            let failure = error as? HTTPSError ?? .malformed(endpoint, String(describing: error))
            return NodeObservation(endpoint: endpoint, report: .failure(failure), isReady: false)
        }
    }

    /// Where a node is reached. Without a number: the first node that answers, or the first such follower.
    func endpoint(of number: UInt64?, prefersFollower: Bool = false) async throws -> HTTPSEndpoint {
        let observations = await observe()
        let answers = observations.compactMap { node in node.status.map { (endpoint: node.endpoint, status: $0) } }
        var reasons = observations.compactMap { node in
            if case .failure(let error) = node.report { error.description } else { nil }
        }
        if let number {
            if let found = answers.first(where: { $0.status.node == number }) { return found.endpoint }
            let member = answers.lazy.flatMap { $0.status.members }.first { $0.id == number }
            if let url = member?.url, let endpoint = HTTPSEndpoint(url) { return endpoint }
            reasons.insert("node \(number) is not among the addresses asked", at: 0)
        } else {
            let follower = prefersFollower ? answers.first { $0.status.leader != $0.status.node } : nil
            if let found = follower ?? answers.first { return found.endpoint }
        }
        let isTrusted = observations.contains {
            if case .failure(.handshake(_, _, isLasting: true)) = $0.report { false } else { true }
        }
        throw isTrusted ? AdministrationFailure.unreachable(reasons) : .untrusted(reasons)
    }
}

extension [ClusterStatus] {
    /// Of the reports of the highest term: the leader's own, or else one that names the leader.
    package var latest: ClusterStatus? {
        func rank(_ status: ClusterStatus) -> (UInt64, Int) {
            (status.term, status.leader == nil ? 0 : status.leader == status.node ? 2 : 1)
        }
        return self.max { rank($0) < rank($1) }
    }
}
