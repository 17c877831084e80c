import API
import Basics
import Foundation
import Glibc

/// The back office of the scenario `everything`, which is the program `chaos/clients/office`. It has customers of its
/// own and checks them itself, so the other checkers leave its payments out.
struct Office: Sendable {
    /// Nodes find a changed row soon.
    static let limits = "scrub_rest_seconds: 5, scrub_bytes_per_second: 8388608"

    /// The ids of its payments end so.
    static let mark = "0FF1CE"

    static func owns(_ transactionID: String) -> Bool { transactionID.hasSuffix(mark) }

    private let cluster: TestCluster
    private let process: ChildProcess
    private var layout: TestCluster.Layout { cluster.layout }

    /// Returns when it has turned on four eyes and retention.
    init(_ cluster: TestCluster, seed: UInt64) async throws {
        self.cluster = cluster
        process = try await cluster.startBesideClients(
            Self.command(cluster, "work", "\(seed)"), environment: Self.environment(cluster),
            until: cluster.layout.office + "/ready")
    }

    private static func command(_ cluster: TestCluster, _ verb: String, _ words: String...) -> [String] {
        ["python3", "-B", cluster.settings.repository + "/chaos/clients/office", verb, cluster.layout.office] + words
    }

    private static func environment(_ cluster: TestCluster) -> [String: String] {
        [
            "REDOUBT_URLS": cluster.nodes.map { "\(cluster.endpoint($0))" }.joined(separator: " "),
            "REDOUBT_TOKEN": cluster.operatorToken, "REDOUBT_CACERT": cluster.layout.authority,
            "REDOUBT_BINARY": cluster.settings.binary, "REDOUBT_KEYS": cluster.layout.keys,
        ]
    }

    /// Lets it complete what it has begun.
    func stop() async throws {
        process.signal(SIGTERM)
        guard await process.waitUntilGone(seconds: 1_200) else { throw ChaosError.late("the office does not end") }
    }

    func check() async throws -> [CheckResult] {
        try Self.results(try await run(Self.command(cluster, "check"), Self.environment(cluster)))
    }

    /// Restores a second cluster from the backup, through this entry, and checks that one. Its digest there must be this.
    func checkRestore(to index: Int, digest: String) async throws -> [CheckResult] {
        let isShipped = await holds(within: 60) {
            let status: BackupStatus? = await cluster.get("/cluster/backup", at: cluster.nodes[0])
            return status?.log.index ?? 0 >= index
        }
        guard isShipped else { throw ChaosError.late("entry \(index) is not in the backup after 60 s") }
        let (home, scripts) = (layout.run + "/restored", cluster.settings.repository + "/cluster")
        try ClusterHome.makeDirectory(home, permissions: 0o711)
        let limits = "limits: { \(TestCluster.smallCaches), \(Self.limits) }\n"
        try Data(limits.utf8).write(to: URL(fileURLWithPath: home + "/extra.yaml"))
        let environment = Self.environment(cluster).merging(["REDOUBT_HOME": home, "REDOUBT_PORT_OFFSET": "0"]) { $1 }
        let report = try await run(
            ["\(scripts)/restore", "--from", layout.backups, "--keys", layout.keys, "--to", "\(index)"], environment)
        let checking = ["bash", "-c", "source \"$REDOUBT_HOME/env\" && exec \"$@\"", "bash"]
        let results = try Self.results(
            try await run(checking + Self.command(cluster, "check", "restored"), environment))
        _ = try await run(["\(scripts)/down", "--wipe"], environment)
        let wrong = report.contains("Digest: \(digest)") ? [] : ["the restored digest is not \(digest): \(report)"]
        return [.of("restore", wrong: wrong, looked: "the same digest at entry \(index)")] + results
    }

    private func run(_ command: [String], _ environment: [String: String]) async throws -> String {
        try await SystemCommand.run(cluster.network.prefix(.client) + command, environment: environment)
    }

    private static func results(_ output: String) throws -> [CheckResult] {
        try JSONDecoder().decode([CheckResult].self, from: Data(output.utf8))
    }
}
