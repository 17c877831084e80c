import API
import Foundation
package import HTTPSClient
import NIOCore

/// Requests to nodes with an operator's token, and what operators do to members.
extension TestCluster {
    package func endpoint(_ node: Int) -> HTTPSEndpoint {
        // An address and a port are always valid.
        HTTPSEndpoint("https://\(network.address(.node(node))):\(layout.gatewayPort(node))")!
    }

    package func request(
        _ method: String, _ path: String, at node: Int, body: String? = nil, seconds: Int64 = 5
    ) async throws -> HTTPSResponse {
        let request = HTTPSRequest(
            method, path, token: operatorToken, contentType: body == nil ? nil : "application/json",
            fields: ClientOperation.confirmation)
        return try await client.request(
            request, to: endpoint(node), body: body.map { ByteBuffer(string: $0) }, timeout: .seconds(seconds))
    }

    /// Nil if the node does not answer.
    func get<Answer: Decodable>(_ path: String, at node: Int) async -> Answer? {
        guard let response = try? await request("GET", path, at: node, seconds: 2), response.isSuccess else {
            return nil
        }
        return response.decoded()
    }

    func view(_ node: Int) async -> ClusterStatus? { await get("/cluster", at: node) }

    package func isReady(_ node: Int) async -> Bool {
        (try? await request("GET", "/health/ready", at: node, seconds: 2))?.isSuccess == true
    }

    /// The leader of the highest term that any node knows of.
    package func leader() async -> Int? {
        var newest: ClusterStatus?
        for node in nodes {
            guard let view = await view(node), view.leader != nil else { continue }
            // In its own term a leader's answer counts most: others may not know of it yet.
            if view.term > newest?.term ?? 0 || (view.term == newest?.term && view.leader == view.node) {
                newest = view
            }
        }
        return newest?.leader.map { Int($0) }
    }

    /// Waits for a leader.
    package func awaitLeader(seconds: Double = 20) async throws -> Int {
        guard let leader = await poll(seconds: seconds, leader) else {
            throw ChaosError.late("no leader within \(seconds) s")
        }
        return leader
    }

    /// False if some of these nodes are not ready when the time is up.
    package func waitUntilReady(_ nodes: [Int], seconds: Double) async -> Bool {
        await holds(within: seconds) {
            for node in nodes { guard await isReady(node) else { return false } }
            return true
        }
    }

    /// Waits until the node names a problem of this kind, is not ready, and does not lead. Returns its words.
    func awaitProblem(_ kind: String, at node: Int, seconds: Double = 20) async throws -> String {
        let problem = await poll(seconds: seconds, every: 200) { () -> String? in
            guard let view = await view(node), view.leader != view.node, await !isReady(node) else { return nil }
            return view.problems?.first { $0.kind == kind }?.detail
        }
        guard let problem else {
            throw ChaosError.node(node, "is ready, leads, or names no problem of the kind \(kind)")
        }
        return "node \(node): \(problem)"
    }

    /// Repeats an operator's request, at one node after the other, until it is done. For changes that need a leader.
    /// - Parameter done: the problem type which says that an earlier request did it, whose answer was lost.
    @discardableResult
    package func change(
        _ method: String, _ path: String, body: String? = nil, at candidates: [Int], seconds: Double = 30,
        orProblem done: String? = nil
    ) async throws -> HTTPSResponse {
        var last = "no answer"
        let response = await poll(seconds: seconds, every: 200) { () -> HTTPSResponse? in
            for node in candidates {
                do {
                    let response = try await request(method, path, at: node, body: body, seconds: 30)
                    if response.isSuccess { return response }
                    if let done, response.problemType == "urn:redoubt:problem:\(done)" { return response }
                    last = "node \(node): \(response.status) \(response.problem)"
                } catch {
                    last = "node \(node): \(error)"
                }
            }
            return nil
        }
        guard let response else { throw ChaosError.late("\(method) \(path) was not done: \(last)") }
        return response
    }

    // MARK: Members

    /// Removes a node from the cluster, and ends it and its PostgreSQL.
    func remove(_ node: Int) async throws {
        try await change("DELETE", "/cluster/members/\(node)", at: others(than: node), orProblem: "member-unknown")
        // A removed node ends by itself, or is ended here.
        try await killNode(node)
        try await stopPostgres(node)
    }

    /// Adds a node with an empty disk to the cluster, and waits until it votes.
    func add(_ node: Int, seconds: Double = 60) async throws {
        try await startEmpty(node)
        try await change(
            "POST", "/cluster/members", body: member(node), at: others(than: node), seconds: 60,
            orProblem: "already-member")
        try await awaitVoter(node, seconds: seconds)
    }

    /// Puts a node with an empty disk in the place of the one that lost its disk, and waits until it votes.
    func replace(_ node: Int, seconds: Double = 60) async throws {
        try await startEmpty(node)
        try await change(
            "POST", "/cluster/replace", body: "{\"number\":\(node),\"by\":\(member(node))}", at: others(than: node),
            seconds: 60)
        try await awaitVoter(node, seconds: seconds)
    }

    func others(than node: Int) -> [Int] { nodes.filter { $0 != node } }

    func startEmpty(_ node: Int) async throws {
        try startPostgres(node)
        try await waitForPostgres(node)
        try startNode(node)
    }

    private func member(_ node: Int) -> String {
        "{\"number\":\(node),\"peer_address\":\"\(peerAddress(of: node))\",\"url\":\"\(endpoint(node))\"}"
    }

    private func awaitVoter(_ node: Int, seconds: Double) async throws {
        let isVoter = await holds(within: seconds, every: 100) {
            for other in others(than: node) {
                guard let members = await view(other)?.membership else { continue }
                if members.voters.contains(UInt64(node)), members.outgoing.isEmpty, members.learners.isEmpty {
                    return true
                }
            }
            return false
        }
        guard isVoter else { throw ChaosError.node(node, "does not vote \(seconds) s after it was added") }
    }
}

extension HTTPSResponse {
    /// The body as a document of the API; nil if it is none.
    func decoded<Answer: Decodable>(_ type: Answer.Type = Answer.self) -> Answer? {
        try? JSONDocument.decode(type, from: body.readableBytesView)
    }
}
