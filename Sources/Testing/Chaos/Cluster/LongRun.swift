import Foundation

/// A cluster under steady load, what is expected of it, and what did not hold.
package class LongRun {
    let cluster: TestCluster
    let say: @Sendable (String) -> Void
    let load: ReplayLoad
    private(set) var failures: [String] = []

    init(_ cluster: TestCluster, say: @escaping @Sendable (String) -> Void) {
        self.cluster = cluster
        self.say = say
        load = ReplayLoad(cluster)
    }

    func expect(_ what: String, _ holds: Bool) {
        say("  \(holds ? "ok" : "FAILED"): \(what)")
        if !holds { failures.append(what) }
    }

    /// No client may see an error at a running node, nor a request that it has to repeat.
    @discardableResult
    func end(_ load: ClientCommand) async throws -> ReplayLoad.Result {
        let result: ReplayLoad.Result = try await load.end()
        if result.errors + result.retries > 0 {
            expect("\(result.errors) errors and \(result.retries) repeated requests of a client, none allowed", false)
        }
        return result
    }

    func awaitReady(_ nodes: [Int]) async throws {
        guard await cluster.waitUntilReady(nodes, seconds: 900) else {
            throw ChaosError.late("not all of the nodes \(nodes) are ready within 900 s")
        }
    }

    /// Starts a node, and waits until it is ready.
    func bringBack(_ node: Int) async throws {
        try cluster.startNode(node)
        try await awaitReady([node])
    }

    /// Every one of these nodes must have a digest, and all the same.
    /// - Parameters:
    ///   - what: what was done before.
    ///   - timeout: how many seconds one verification may take. Another is begun until 600 s are up.
    func verify(_ what: String? = nil, at nodes: [Int]? = nil, timeout: Int = 600) async throws {
        struct Result: Decodable {
            struct Audit: Decodable { let faults: [String] }
            struct Node: Decodable {
                let digest: String?
                let audit: Audit?
            }
            let equal: Bool
            let transactions: Int
            let nodes: [Node]
        }
        let nodes = nodes ?? cluster.nodes
        try await awaitReady(nodes)
        var result: Result
        var attempts = 0
        repeat {
            let command = try ClientCommand(["verify", "--timeout", "\(timeout)"], at: nodes, in: cluster)
            result = try await command.result(seconds: Double(timeout) + 100)
            attempts += 1
        } while result.equal && result.nodes.contains { $0.digest == nil } && attempts < 600 / timeout
        let missing = result.nodes.count { $0.digest == nil }
        let found = missing > 0 ? "but \(missing) gave no digest in \(timeout) s" : "\(result.transactions) payments"
        expect(
            (what.map { $0 + "; " } ?? "") + "\(nodes.count) nodes are equal, \(found)",
            result.equal && missing == 0 && result.nodes.allSatisfy { $0.audit?.faults.isEmpty != false })
    }
}
