import API
import ClientCommands
import HTTPSClient
import Testing

@Suite struct `The status begins with a verdict` {
    private func node(
        _ number: UInt64, own: [ClusterStatus.Problem]? = nil, cluster: [ClusterStatus.Problem] = [],
        isReady: Bool = true
    ) -> NodeObservation {
        var status = ClusterStatus(
            version: "0.5", clusterVersion: "0.5", clusterID: "test", node: number, leader: 1, term: 1, firstIndex: 1,
            lastIndex: 1, commitIndex: 1,
            foldedIndex: 1, appliedIndex: 1, flushedIndex: 1, logBytes: 0, postgres: .init(state: .connected),
            membership: .init(voters: [1, 2], outgoing: [], learners: [], index: 0, committed: true), members: [])
        status.problems = own
        status.clusterProblems = cluster
        return NodeObservation(endpoint: endpoint(number), report: .success(status), isReady: isReady)
    }

    private func endpoint(_ number: UInt64) -> HTTPSEndpoint { HTTPSEndpoint(host: "127.0.0.1", port: Int(number)) }

    private func verdict(_ nodes: NodeObservation...) -> [String] {
        ClusterSummary(nodes).text.split(separator: "\n", omittingEmptySubsequences: false).prefix { !$0.isEmpty }
            .map(String.init)
    }

    @Test func `which has each problem once, the worst first, and leaves the exit code alone`() throws {
        let cluster: [ClusterStatus.Problem] = [.init(.noBackup, "nothing is backed up", nextStep: "Make one.")]
        let nodes = (
            node(1, cluster: cluster), node(2, own: [.init(.tokenRefused, "no", nextStep: "Mint.")], cluster: cluster)
        )
        #expect(
            verdict(nodes.0, nodes.1) == [
                "NOT PROTECTED, with 2 problems:", "- Node 2: no.", "  Next: Mint.", "- Nothing is backed up.",
                "  Next: Make one.",
            ])
        let summary = ClusterSummary([nodes.0, nodes.1])
        #expect(!summary.isFailure)
        let json = String(decoding: try JSONDocument.encode(summary), as: UTF8.self)
        #expect(json.contains(#""verdict":"unprotected""#) && json.contains(#""notes":["Node 2: no."]"#))
    }

    @Test func `which is the leader's, but for a node without a backup target`() {
        #expect(verdict(node(1), node(2, cluster: [.init(.observing, "stale")])) == ["Protected, with no problems."])
        #expect(verdict(node(1), node(2, cluster: [.init(.noBackup, "none")]))[0] == "Protected, with 1 problem:")
    }

    @Test func `which does not take silence for health`() {
        let silent = NodeObservation(
            endpoint: endpoint(2), report: .failure(.malformed(endpoint(2), "")), isReady: false)
        #expect(verdict(silent)[0] == "UNKNOWN: no node gives its status.")
        #expect(verdict(node(1), silent)[1].contains("gives no status"))
        #expect(verdict(node(1), node(2, isReady: false))[1] == "- Node 2: it is not ready.")
    }
}
