import API
import HTTPSClient

/// What operators do to the members of a cluster, and the loss of a member's disk.
extension ClusterFault {
    /// A follower is removed from the cluster, loses its disk, and is added again as a new life of its number.
    static func removeAndAdd() -> ClusterFault {
        ClusterFault("remove-and-add") { site in
            let cluster = site.cluster
            let node = try await site.victim(.follower)
            site.atEnd {
                try await cluster.wipe(node)
                try await cluster.add(node)
            }
            try await cluster.remove(node)
            var isRemoved = false
            for other in cluster.nodes where other != node {
                if let voters = await cluster.view(other)?.membership.voters, !voters.contains(UInt64(node)) {
                    isRemoved = true
                }
            }
            return { [isRemoved] in isRemoved ? "node \(node) was removed" : nil }
        }
    }

    /// A node loses its data directory and its PostgreSQL, and is replaced by one with an empty disk.
    static func wipedDisk(_ target: FaultTarget) -> ClusterFault {
        ClusterFault("wiped-disk-\(target.word)") { site in
            let cluster = site.cluster
            let node = try await site.victim(target)
            site.atEnd { try await cluster.replace(node) }
            let life = await cluster.view(node)?.identity?.life
            try await cluster.loseDisk(node)
            return { "node \(node) has nothing, life \(life ?? "?") is over" }
        }
    }

    /// The leadership is handed over, as an operator does before work on a machine. No client may notice.
    /// - Parameter count: one after the other.
    package static func transfer(count: Int = 1) -> ClusterFault {
        ClusterFault(count == 1 ? "transfer" : "transfer-\(count)-times") { site in
            let cluster = site.cluster
            var transfers: [String] = []
            for _ in 0..<count {
                let from = try await cluster.awaitLeader()
                let answer = try await cluster.change("POST", "/cluster/leader", body: "{}", at: [from] + cluster.nodes)
                guard let receipt = answer.decoded(TransferReceipt.self), receipt.to != from else { continue }
                transfers.append("\(from) to \(receipt.to)")
            }
            return { [transfers] in transfers.isEmpty ? nil : "handed over: \(transfers.joined(separator: ", "))" }
        }
    }

    /// The leader is put into maintenance: it hands over, and does not lead until the fault's end.
    static func maintenance() -> ClusterFault {
        ClusterFault("maintenance-leader") { site in
            let cluster = site.cluster
            let node = try await site.node(.leader)
            let path = "/cluster/maintenance"
            site.atEnd { try await cluster.change("PUT", path, body: "{\"enabled\":false}", at: [node]) }
            try await cluster.change("PUT", path, body: "{\"enabled\":true}", at: [node])
            let leader = try await cluster.awaitLeader()
            return { leader != node ? "node \(node) handed over and is in maintenance" : nil }
        }
    }
}
