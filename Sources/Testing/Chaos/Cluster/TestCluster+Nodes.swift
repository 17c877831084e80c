import Basics
import Foundation
import Glibc

/// Starting and ending nodes and PostgreSQL servers, and their disks.
extension TestCluster {
    // MARK: Nodes

    /// Does nothing if the node runs.
    package func startNode(_ node: Int) throws {
        if isNodeRunning(node) { return }
        var environment = ["REDOUBT_SHIM_DATA": layout.data(node), "REDOUBT_SHIM_CONTROL": layout.control(node)]
        if settings.shims.contains(.clock) { try setClock(of: node, ahead: 0) }
        let libraries = Shim.allCases.filter(settings.shims.contains).map(layout.library)
        if !libraries.isEmpty { environment["LD_PRELOAD"] = libraries.joined(separator: ":") }
        let process = try ChildProcess.spawn(
            network.prefix(.node(node)) + [program(of: node), "node", "--config", layout.configuration(node)],
            environment: environment, output: layout.log(node))
        try processes.setNode(node, process)
    }

    /// Ends a node by SIGKILL.
    package func killNode(_ node: Int) async throws {
        expectEnd(of: node)
        try await processes.node(node)?.kill()
    }

    /// Stops a node in good order.
    func stopNode(_ node: Int) async throws {
        expectEnd(of: node)
        processes.node(node)?.signal(SIGTERM)
        guard await processes.node(node)?.waitUntilGone(seconds: 60) != false else {
            throw ChaosError.node(node, "does not stop")
        }
    }

    /// Ends nodes at the same time by SIGKILL and, if asked to, their PostgreSQL servers.
    func killNodes(_ nodes: [Int], withPostgres: Bool) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for node in nodes {
                group.addTask {
                    try await self.killNode(node)
                    if withPostgres { try await self.killPostgres(node) }
                }
            }
            try await group.waitForAll()
        }
    }

    /// Stops the nodes' processes by SIGSTOP, and waits for that, for a second at most. They must run.
    package func pauseNodes(_ nodes: [Int]) async throws {
        for node in nodes {
            guard isNodeRunning(node) else { throw ChaosError.node(node, "does not run") }
            processes.node(node)?.signal(SIGSTOP)
        }
        _ = await holds(within: 1, every: 1) { nodes.allSatisfy(isNodeStopped) }
    }

    /// Continues them by SIGCONT. Does nothing to a node that has ended.
    package func resumeNodes(_ nodes: [Int]) {
        for node in nodes { processes.node(node)?.signal(SIGCONT) }
    }

    package func isNodeRunning(_ node: Int) -> Bool { processes.node(node)?.isAlive == true }

    /// True while a signal stops the node's process.
    func isNodeStopped(_ node: Int) -> Bool { processes.node(node)?.state == "T" }

    /// From now on the node may end by itself, because of a fault.
    func expectEnd(of node: Int) { processes.expectEnd(of: node) }

    /// What the node has written to its log.
    func log(of node: Int) -> Data { FileManager.default.contents(atPath: layout.log(node)) ?? Data() }

    /// Moves the node's wall clock. Written in place, because a running process has the file mapped.
    func setClock(of node: Int, ahead seconds: Int64) throws {
        let path = layout.control(node) + "/clock"
        let descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw ChaosError.system("opening \(path)", code: errno) }
        defer { close(descriptor) }
        var seconds = seconds
        guard pwrite(descriptor, &seconds, 8, 0) == 8 else { throw ChaosError.system("writing \(path)", code: errno) }
    }

    // MARK: PostgreSQL

    /// Does nothing if it runs.
    package func startPostgres(_ node: Int) throws {
        if isPostgresRunning(node) { return }
        // PostgreSQL refuses to run as root.
        let asPostgres =
            geteuid() == 0
            ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups", "--inh-caps=-all", "--"] : []
        let server = [
            try layout.templateText("postgres-programs") + "/postgres", "-D", layout.postgres(node), "-c",
            "port=\(layout.postgresPort(node))",
        ]
        let process = try ChildProcess.spawn(
            network.prefix(.node(node)) + ["env", "-C", "/"] + asPostgres + server, output: layout.postgresLog(node))
        try processes.setDatabase(node, process)
    }

    package func waitForPostgres(_ node: Int) async throws {
        let isThere = try await holds(within: 60) {
            // One psql after another would take a core from the nodes for as long as the recovery lasts.
            let isStarting = (try? Layout.text(layout.postgres(node) + "/postmaster.pid"))?.hasSuffix("starting")
            if isStarting != true, (try? await query(node, "SELECT 1")) == "1" { return true }
            guard isPostgresRunning(node) else {
                throw ChaosError.node(node, "its PostgreSQL has ended; see \(layout.postgresLog(node))")
            }
            return false
        }
        guard isThere else {
            throw ChaosError.node(node, "its PostgreSQL does not answer; see \(layout.postgresLog(node))")
        }
    }

    /// Ends all of its processes by SIGKILL.
    package func killPostgres(_ node: Int) async throws {
        let family = processes.database(node)?.family ?? []
        for member in family { member.signal(SIGKILL) }
        for member in family { try await member.kill() }
    }

    /// Stops it by SIGINT, which rolls back what is under way.
    package func stopPostgres(_ node: Int) async throws {
        guard let process = processes.database(node) else { return }
        process.signal(SIGINT)
        guard await process.waitUntilGone(seconds: 60) else {
            throw ChaosError.node(node, "its PostgreSQL does not stop")
        }
    }

    package func isPostgresRunning(_ node: Int) -> Bool { processes.database(node)?.isAlive == true }

    /// Returns what psql prints: a line for each row, columns separated by `|`.
    package func query(_ node: Int, _ sql: String) async throws -> String {
        let output = try await SystemCommand.run(network.prefix(.node(node)) + (try psql(node)) + ["-c", sql])
        return output.trimmingCharacters(in: .whitespacesAndNewlines)
    }

    /// psql for the node's PostgreSQL, without the statement. To be run at the node's place.
    func psql(_ node: Int) throws -> [String] {
        [
            try layout.templateText("postgres-programs") + "/psql", try layout.databaseURI(node), "-X", "-At", "-v",
            "ON_ERROR_STOP=1",
        ]
    }

    /// Closes the connections of other clients for which the condition holds.
    func endConnections(_ node: Int, where condition: String) async throws {
        _ = try await query(
            node,
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE \(condition) AND pid <> pg_backend_pid()")
    }

    /// The last log entry that the node's PostgreSQL has.
    func appliedIndex(_ node: Int) async throws -> Int {
        Int(try await query(node, "SELECT applied_index FROM ledger")) ?? 0
    }

    // MARK: Disks

    /// Gives a node an empty PostgreSQL. It must not run.
    func copyPostgres(_ node: Int) async throws {
        // A mount point stays, and is empty then.
        try? FileManager.default.removeItem(atPath: layout.postgres(node))
        try await SystemCommand.run(["cp", "-aT", layout.templatePostgres, layout.postgres(node)])
    }

    /// Ends the node and its PostgreSQL by SIGKILL, and wipes them.
    func loseDisk(_ node: Int) async throws {
        try await killNodes([node], withPostgres: true)
        try await wipe(node)
    }

    /// Deletes the node's data directory and its PostgreSQL, and gives it empty ones. Neither may run.
    package func wipe(_ node: Int) async throws {
        for name in try FileManager.default.contentsOfDirectory(atPath: layout.data(node)) {
            try FileManager.default.removeItem(atPath: "\(layout.data(node))/\(name)")
        }
        try await copyPostgres(node)
        try writeConfiguration(of: node, joins: true)
    }
}
