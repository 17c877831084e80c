import API
import Backup
import Basics
import Coordinator
import Ledger
import Services
import Synchronization

/// Looks at the backup's target from every node, for what the replicated state can't know.
///
/// A node with a wrong target or without its mount fails only when it comes to lead. And `redoubt backup verify` tells no
/// node about damage: it leaves a note in the target.
final class TargetWatch: NodePart {
    private static let interval = Duration.seconds(45)
    /// While there is a problem, so that its end shows soon.
    private static let shortInterval = Duration.seconds(5)

    private struct Findings {
        var failure: String?
        /// The last full backup when damage was seen that it had not heeded.
        var damagedSince: BackupProgress.Success?
    }

    let core: NodeCore
    private let archive: Archive
    private let findings = Mutex(Findings())

    init(_ core: NodeCore, _ archive: Archive) {
        self.core = core
        self.archive = archive
    }

    /// This node's own, unless the cluster's backup fails anyway.
    var problem: ClusterStatus.Problem? {
        guard coordinator.backups.progress.failures[.log] == nil, let failure = findings.withLock({ $0.failure }) else {
            return nil
        }
        let step =
            "Give all nodes the same target, key and mount. After a change of the target, run `redoubt backup now`."
        return .init(.backup, "it can't use the cluster's backup: \(failure)", nextStep: step)
    }

    var seesDamage: Bool {
        findings.withLock { $0.damagedSince }.map { $0 == coordinator.backups.progress.successes[.full] } == true
    }

    func run() async {
        while await sleepUntilNext(problem == nil ? Self.interval : Self.shortInterval) {
            let progress = coordinator.backups.progress
            guard let log = progress.log, let full = progress.successes[.full] else { continue }
            var found = Findings()
            do {
                let hasDamage = try await onOwnThread("backup-watch") { [archive] in
                    try archive.checkEnd(at: log)
                    return try archive.hasUnheededDamage()
                }
                if hasDamage { found.damagedSince = full }
            } catch {
                found.failure = "\(error)"
            }
            findings.withLock { $0 = found }
        }
    }
}
