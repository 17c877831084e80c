import Basics
import Chaos
import Glibc
import Testing

@Suite("Network namespaces")
struct NamespaceNetworkTests {
    private static let isPossible = geteuid() == 0 && ["ip", "iptables", "nsenter"].allSatisfy(SystemCommand.exists)

    /// Each fault removes its own rules, whatever other faults add and remove meanwhile.
    @Test(.enabled(if: isPossible, "needs root and namespaces"))
    func overlappingCutsKeepApart() async throws {
        let network = NamespaceNetwork(number: 98, nodes: [1, 2, 3])
        try await network.tearDown()
        try await network.setUp()
        do {
            try await network.cutBothWays("lasting", .node(1), .node(2))
            try await withThrowingTaskGroup { group in
                for fault in 1...4 {
                    group.addTask {
                        for _ in 0..<10 {
                            try await network.drop("fault-\(fault)", from: .node(2), to: .node(1), share: 0.1)
                            try await network.cutBothWays("fault-\(fault)", .node(1), .node(3))
                            _ = try await network.restore("fault-\(fault)")
                        }
                    }
                }
                try await group.waitForAll()
            }
            var isJoined: [Bool] = []
            for node in [2, 3] { isJoined.append(try await reaches(network, from: 1, to: node)) }
            #expect(isJoined == [false, true])
            #expect(try await network.restore("lasting") > 0)
            #expect(try await reaches(network, from: 1, to: 2))
        } catch {
            try await network.tearDown()
            throw error
        }
        try await network.tearDown()
    }

    /// No program listens there: a whole connection is refused at once, a cut one gets no answer.
    private func reaches(_ network: any ClusterNetwork, from node: Int, to other: Int) async throws -> Bool {
        let words =
            network.prefix(.node(node)) + [
                "timeout", "2", "bash", "-c", "exec 3<>/dev/tcp/\(network.address(.node(other)))/9",
            ]
        return try await SystemCommand.result(words).status != 124
    }
}
