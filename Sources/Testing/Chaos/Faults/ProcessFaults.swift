/// Faults of the nodes' processes and of their clocks.
extension ClusterFault {
    /// Nodes end by SIGKILL, and are started again at the fault's end.
    /// - Parameter target: nil for all nodes at once.
    package static func kill(_ target: FaultTarget?, withPostgres: Bool = false) -> ClusterFault {
        let name = "kill-\(target?.word ?? "all")\(withPostgres ? "-and-postgres" : "")"
        return ClusterFault(name, occupies: .process) { site in
            let cluster = site.cluster
            let nodes = try await site.victims(target)
            site.atEnd {
                for node in nodes {
                    if withPostgres { try cluster.startPostgres(node) }
                    try cluster.startNode(node)
                }
            }
            try await cluster.killNodes(nodes, withPostgres: withPostgres)
            return {
                let ended = nodes.filter { !cluster.isNodeRunning($0) }
                return ended.isEmpty ? nil : "SIGKILL ended \(ended.map { "node \($0)" }.joined(separator: ", "))"
            }
        }
    }

    /// Nodes' processes are stopped (SIGSTOP) and continued (SIGCONT), and don't notice.
    /// - Parameter target: nil for a majority, the leader among them.
    package static func pause(_ target: FaultTarget?) -> ClusterFault {
        ClusterFault("pause-\(target?.word ?? "majority")", occupies: .process) { site in
            let cluster = site.cluster
            var chosen = [try await site.victim(target ?? .leader)]
            if target == nil, let other = cluster.nodes.first(where: { !chosen.contains($0) }) { chosen.append(other) }
            let nodes = chosen
            site.excuse(nodes)
            site.atEnd { cluster.resumeNodes(nodes) }
            try await cluster.pauseNodes(nodes)
            return {
                guard nodes.allSatisfy(cluster.isNodeStopped) else { return nil }
                return "stopped \(nodes.map { "node \($0)" }.joined(separator: ", "))"
            }
        }
    }

    /// A node's wall clock jumps, and back at the fault's end. The node must notice it, and must not lead meanwhile.
    static func clockJump(_ target: FaultTarget, days: Int) -> ClusterFault {
        ClusterFault("clock-jump-\(target.word)", shims: [.clock]) { site in
            let cluster = site.cluster
            let node = try await site.victim(target)
            site.atEnd { try cluster.setClock(of: node, ahead: 0) }
            try cluster.setClock(of: node, ahead: Int64(days) * 86_400)
            return {
                let problem = try await cluster.awaitProblem("clock", at: node)
                let ahead = "SELECT last_entry_at > now() + interval '1 minute' FROM ledger"
                guard try await cluster.query(node, ahead) == "f" else {
                    throw ChaosError.node(node, "has moved the cluster's time")
                }
                return problem
            }
        }
    }
}
