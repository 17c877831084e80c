import API
import Basics
import Foundation

/// Faults of the nodes' PostgreSQL servers.
extension ClusterFault {
    /// PostgreSQL servers end by SIGKILL, and are started again at the fault's end.
    /// - Parameter target: nil for all at once.
    static func killPostgres(_ target: FaultTarget?) -> ClusterFault {
        ClusterFault("kill-postgres-\(target?.word ?? "all")", occupies: .postgres) { site in
            let cluster = site.cluster
            let nodes = try await site.victims(target)
            site.atEnd {
                for node in nodes { try cluster.startPostgres(node) }
                for node in nodes { try await cluster.waitForPostgres(node) }
            }
            for node in nodes { try await cluster.killPostgres(node) }
            return {
                nodes.contains(where: cluster.isPostgresRunning) ? nil : "SIGKILL ended the PostgreSQL of \(nodes)"
            }
        }
    }

    /// All processes of a PostgreSQL are stopped (SIGSTOP). Its connections stay open, and nothing answers.
    static func freezePostgres(_ target: FaultTarget) -> ClusterFault {
        ClusterFault("freeze-postgres-\(target.word)", occupies: .postgres) { site in
            let node = try await site.victim(target)
            guard let server = site.cluster.processes.database(node) else {
                throw ChaosError.node(node, "has no PostgreSQL that runs")
            }
            site.atEnd { for member in server.family { member.signal(SIGCONT) } }
            // The server first, so that it starts no more children.
            server.signal(SIGSTOP)
            for member in server.family { member.signal(SIGSTOP) }
            return { server.state == "T" ? "SIGSTOP froze the PostgreSQL of node \(node)" : nil }
        }
    }

    /// The file system of a node's PostgreSQL has no space left. Needs a scenario with `databaseMegabytes`.
    static func databaseFull(_ target: FaultTarget) -> ClusterFault {
        ClusterFault("database-full-\(target.word)", needs: [.mounts], occupies: .postgres) { site in
            let cluster = site.cluster
            let node = try await site.victim(target)
            let ballast = cluster.layout.postgres(node) + "/ballast"
            site.atEnd {
                try FileManager.default.removeItem(atPath: ballast)
                // A server that can't write its own log ends.
                try await cluster.killPostgres(node)
                try cluster.startPostgres(node)
                try await cluster.waitForPostgres(node)
            }
            guard cluster.settings.databaseMegabytes != nil else {
                throw ChaosError.missing("database-full needs a scenario with small file systems")
            }
            try fill(ballast)
            return { try await cluster.awaitProblem("database", at: node, seconds: 60) }
        }
    }

    /// Somebody changes a payment in one PostgreSQL, in a column that no client sees. The node must take itself out of
    /// service. The fault ends with a repair.
    static func changedRow(_ target: FaultTarget) -> ClusterFault {
        ClusterFault("changed-row-\(target.word)", occupies: .postgres) { site in
            let cluster = site.cluster
            let node = try await site.victim(target)
            site.atEnd {
                try await cluster.change("POST", "/cluster/repair", at: [node])
                let repair = await poll(seconds: 300, every: 200) { () -> RepairStatus? in
                    let repair = await cluster.view(node)?.repair
                    return repair?.state == .running ? nil : repair
                }
                guard repair?.state == .done else {
                    throw ChaosError.node(node, "is not repaired: \(repair?.failure ?? "no end")")
                }
            }
            // The office's payments may be deleted.
            _ = try await cluster.query(
                node,
                """
                UPDATE transactions SET shadow_probability = 0.5 WHERE id = (
                    SELECT id FROM transactions WHERE txn(id) NOT LIKE '%\(Office.mark)' ORDER BY id DESC LIMIT 1)
                """)
            // A pass over the tables takes minutes at the end of a long run.
            return { try await cluster.awaitProblem("content", at: node, seconds: 600) }
        }
    }

    /// Another client locks a node's largest table: nothing can be read from it or written to it.
    static func lockedTable(_ target: FaultTarget) -> ClusterFault {
        ClusterFault("locked-table-\(target.word)", occupies: .postgres) { site in
            let cluster = site.cluster
            let node = try await site.victim(target)
            let lock = ["BEGIN", "LOCK TABLE transactions IN ACCESS EXCLUSIVE MODE", "SELECT pg_sleep(600)"]
            let holder = try cluster.startHelper(
                .node(node), try cluster.psql(node) + lock.flatMap { ["-c", $0] })
            site.atEnd {
                holder.signal(SIGKILL)
                // PostgreSQL does not notice by itself that the client of a sleeping query is gone.
                try await cluster.endConnections(node, where: "query LIKE 'SELECT pg_sleep(600)%'")
            }
            return {
                let waiting = try await cluster.query(node, "SELECT count(*) FROM pg_locks WHERE NOT granted")
                return waiting == "0" ? nil : "\(waiting) wait for the table, node \(node)"
            }
        }
    }

    /// Other clients take all connections of a PostgreSQL, and the node's own are closed.
    static func noConnections(_ target: FaultTarget) -> ClusterFault {
        ClusterFault("no-connections-\(target.word)", occupies: .postgres) { site in
            let cluster = site.cluster
            let node = try await site.victim(target)
            // A connection that has named its user and never sends the password takes a place all the same. The server
            // closes it after a minute, so it is replaced before.
            let script = """
                exec 2>/dev/null
                while :; do
                    for _ in {1..64}; do
                        exec {connection}<>/dev/tcp/127.0.0.1/\(cluster.layout.postgresPort(node)) || continue
                        printf '\\x00\\x00\\x00\\x27\\x00\\x03\\x00\\x00user\\x00redoubt\\x00database\\x00redoubt\\x00\\x00' >&$connection
                    done
                    sleep 50
                done
                """
            let holder = try cluster.startHelper(.node(node), ["bash", "-c", script])
            site.atEnd {
                for member in holder.family { member.signal(SIGKILL) }
                try await cluster.waitForPostgres(node)
            }
            try await Task.sleep(for: .milliseconds(300))
            // This connection still gets in before all places are taken. The node's pools find none.
            try? await cluster.endConnections(node, where: "usename = 'redoubt'")
            return {
                do {
                    _ = try await cluster.query(node, "SELECT 1")
                    return nil
                } catch let error as SystemCommand.Failure {
                    guard error.output.contains("connection") else { return nil }
                    return "node \(node): \(error.output.split(separator: ":").last ?? "")"
                }
            }
        }
    }

    /// A node's PostgreSQL goes back to an older state, as if restored from a backup.
    static func olderPostgres(_ target: FaultTarget) -> ClusterFault {
        ClusterFault("older-postgres-\(target.word)", occupies: .postgres) { site in
            let cluster = site.cluster
            let node = try await site.victim(target)
            let data = cluster.layout.postgres(node)
            let backup = data + ".older"
            site.atEnd {
                try? FileManager.default.removeItem(atPath: backup)
                try cluster.startPostgres(node)
                try cluster.startNode(node)
            }
            try await cluster.stopPostgres(node)
            try await SystemCommand.run(["cp", "-a", data, backup])
            try cluster.startPostgres(node)
            try await cluster.waitForPostgres(node)
            // Something has to be applied after the copy.
            guard await cluster.waitUntilReady([node], seconds: 30) else {
                throw ChaosError.node(node, "is not ready after the copy")
            }
            try await Task.sleep(for: .seconds(2))
            let before = try await cluster.appliedIndex(node)
            try await cluster.killNode(node)
            try await cluster.stopPostgres(node)
            try FileManager.default.removeItem(atPath: data)
            try FileManager.default.moveItem(atPath: backup, toPath: data)
            try cluster.startPostgres(node)
            try await cluster.waitForPostgres(node)
            let after = try await cluster.appliedIndex(node)
            try cluster.startNode(node)
            return { after < before ? "node \(node) went from index \(before) back to \(after)" : nil }
        }
    }
}
