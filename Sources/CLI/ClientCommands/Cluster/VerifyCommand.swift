package import API
package import ArgumentParser
package import HTTPSClient
import NIOCore

package struct VerifyCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "verify",
        abstract: "Check that all nodes hold the same content.",
        discussion: """
            Commits a verification entry, and asks every node for the digest of its PostgreSQL's content at that \
            entry. Each node also checks the chain of its audit log. Exit code: 0 when all nodes answered, all digests \
            are equal, no node knows of damage and no audit record is missing or altered, 1 otherwise.
            """)

    @OptionGroup package var cluster: ClusterOptions

    @Option(
        name: .long,
        help: ArgumentHelp(
            "How long to wait for every node's digest. The default does not run while the node works on it.",
            valueName: "seconds"))
    package var timeout = WorkTimeout(defaultSeconds: 120)

    @Flag(name: .long, help: "Compare the nodes that answer; a missing one is no failure as long as two answer.")
    package var allowMissing = false

    @Flag(name: .long, help: "Read every row, also in the pieces of history that have not changed.")
    package var full = false

    @OptionGroup package var format: OutputFormat

    package init() {}

    package func validate() throws { try check("--timeout", timeout.seconds, in: 1...86_400) }

    package func run() async throws {
        let cluster = try cluster.client()
        let limit = Duration.seconds(timeout.seconds)
        let deadline = ContinuousClock.now + limit
        let renewal = timeout.isRenewed ? limit : nil
        let started: Started = try await cluster.poll(
            "POST", full ? "/cluster/verify?full=true" : "/cluster/verify", status: 202, at: cluster.endpoints,
            until: deadline, isQuiet: format.json)
        let nodes = await cluster.endpoints.concurrentMap { endpoint in
            do {
                let answer: NodeDigest = try await cluster.poll(
                    "GET", "/cluster/digest/\(started.index)", status: 200, at: [endpoint], until: deadline,
                    renewal: renewal, isQuiet: format.json)
                return VerificationResult.Node(endpoint, answer)
            } catch {
                return VerificationResult.Node(endpoint, nil, error: "\(error)")
            }
        }
        let result = VerificationResult(index: started.index, nodes: nodes)
        try format.print(result)
        guard result.equal, result.auditFaults.isEmpty,
            result.missing == 0 || (allowMissing && nodes.count - result.missing >= 2)
        else {
            throw ExitCode(1)
        }
    }

    private struct Started: Decodable {
        let index: UInt64
    }
}

package struct VerificationResult: CommandResult {
    package struct Node: Encodable {
        let url: String
        let node: UInt64?
        let digest: String?
        let transactions: UInt64?
        let audit: AuditFindings?
        let damage: String?
        let error: String?

        package init(_ endpoint: HTTPSEndpoint, _ answer: NodeDigest?, error: String? = nil) {
            url = endpoint.description
            node = answer?.node
            digest = answer?.digest
            transactions = answer?.transactions
            audit = answer?.audit
            damage = answer?.damage
            self.error = error
        }
    }

    /// All nodes that answered have the same content, none knows of damage, and at least one answered.
    let equal: Bool
    /// `equal`, `differs`, or `incomplete` if a node gave no digest.
    let result: String
    let index: UInt64
    let transactions: UInt64
    let nodes: [Node]

    package init(index: UInt64, nodes: [Node]) {
        self.index = index
        self.nodes = nodes
        let answers = nodes.filter { $0.digest != nil }
        equal =
            Set(answers.map { [$0.digest ?? "", "\($0.transactions ?? 0)"] }).count == 1
            && answers.allSatisfy { $0.damage == nil }
        result = !equal && !answers.isEmpty ? "differs" : answers.count < nodes.count ? "incomplete" : "equal"
        transactions = answers.first?.transactions ?? 0
    }

    var missing: Int { nodes.count { $0.digest == nil } }

    var auditFaults: [String] {
        nodes.flatMap { node in (node.audit?.faults ?? []).map { "Audit log of node \(node.node ?? 0): \($0)" } }
    }

    private var verdict: String {
        if missing == nodes.count {
            "Nothing was compared at index \(index): no node gave a digest. If none was in time, raise --timeout."
        } else if !equal {
            "NOT EQUAL at index \(index). `redoubt cluster repair N` finds and replaces the rows in which node N differs."
        } else if missing == 0 {
            "Equal at index \(index): \(transactions) transactions on every node"
        } else {
            "INCOMPLETE at index \(index): \(missing) of \(nodes.count) nodes gave no digest, and are not compared"
        }
    }

    package var text: String {
        let table = TextTable.text(
            ["NODE", "TRANSACTIONS", "DIGEST", "URL"],
            nodes.map { [$0.node, $0.transactions, $0.digest.map(Self.short), $0.url] })
        let chain = nodes.compactMap(\.audit).prefix(1).map { "Audit log: \($0.records) records, head \($0.head)" }
        let end: [String] = auditFaults.isEmpty ? chain + [verdict] : [verdict] + auditFaults
        let findings = nodes.compactMap { node in node.damage.map { "Node \(node.node ?? 0): \($0)" } ?? node.error }
        return ([table] + findings + end).joined(separator: "\n")
    }

    /// Enough of a digest for the eye; the JSON has all of it.
    private static func short(_ digest: String) -> String {
        digest.count > 24 ? digest.prefix(24) + "…" : digest
    }
}

/// The answer of a node that has no digest yet.
private struct PendingDigest: Decodable {
    let working: Bool
}

extension ClusterClient {
    /// Sends a request that may be repeated to one node after the other, until one answers with `status`.
    ///
    /// Throws the last error when the time is up. A refusal that no repetition changes ends it at once.
    ///
    /// - Parameters:
    ///   - renewal: the time that is left after each answer which says that the node is working.
    ///   - isQuiet: whether to wait in silence for a node that does not answer.
    fileprivate func poll<Answer: Decodable>(
        _ method: String, _ path: String, status: Int, at endpoints: [HTTPSEndpoint],
        until deadline: ContinuousClock.Instant, renewal: Duration? = nil, isQuiet: Bool
    ) async throws -> Answer {
        var deadline = deadline
        let request = HTTPSRequest(method, path, token: token)
        var progress = ProgressLine(isQuiet: isQuiet)
        defer { progress.finish() }
        while true {
            var failure: (any Error)?
            for endpoint in endpoints {
                do {
                    let response = try await client.request(request, to: endpoint, timeout: .seconds(10))
                    if response.status == status { return try response.decoded() }
                    if let renewal, (try? response.decoded(as: PendingDigest.self))?.working == true {
                        deadline = .now + renewal
                    }
                    throw HTTPSError.refused(endpoint, status: response.status, response.problem)
                } catch {
                    if case HTTPSError.refused(_, let status, _) = error, (400..<429).contains(status) { throw error }
                    failure = error
                }
            }
            if let failure, ContinuousClock.now >= deadline { throw failure }
            switch failure as? HTTPSError {
            case .refused, nil: break
            case let error?: progress.show(fraction: nil, "waiting: \(error)")
            }
            try await Task.sleep(for: .milliseconds(100))
        }
    }
}
