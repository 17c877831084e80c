import API
import Backup
import Basics
import Coordinator
import Glibc
import Ledger
import LedgerStore
import Raft
import Services
import Synchronization

/// Restores the newest full backup and the log up to now, and compares the digest with this node's.
struct RestoreTest {
    private static let digestHours = 4

    let configurationPath: String
    let scratch: String
    let snapshotPath: String
    let coordinator: Coordinator

    /// Returns the entry at which the digests are equal.
    func run() async throws -> LogIndex {
        // First, because a verification is work for all nodes.
        _ = try await onOwnThread("backup-test") { try Restore.scratchDatabase(scratch) }
        let index = LogIndex(try await coordinator.startVerification())
        let deadline = ContinuousClock.now + .seconds(Self.digestHours * 3_600)
        var own: NodeDigest?
        while own == nil || coordinator.backups.progress.log?.last ?? 0 < index.rawValue {
            guard .now < deadline else {
                throw BackupError("entry \(index) has no digest, or is not shipped, after \(Self.digestHours) hours")
            }
            try await Task.sleep(for: .milliseconds(250))
            if own == nil { own = try await coordinator.digest(at: index) }
        }
        let report = try await restore(to: index)
        guard report.digest == own?.digest else {
            throw BackupError("the restored digest at entry \(index) is not that of the node that tests it")
        }
        if let warning = report.warnings.first { throw BackupError(warning) }
        return index
    }

    /// In a process of its own, which gives its memory back and can be ended at once.
    private func restore(to index: LogIndex) async throws -> RestoreReport {
        defer { for end in ["", FileWriter.temporarySuffix] { unlink(snapshotPath + end) } }
        defer { PieceFolder(ofSnapshot: snapshotPath).remove() }
        defer { RestoredState.removeLeftovers(ofSnapshot: snapshotPath) }
        var arguments = [
            "/proc/self/exe", "backup", "verify", "--level", "restore", "--config", configurationPath, "--to",
            "\(index)",
            "--snapshot", snapshotPath, "--json", "--wait-quietly",
        ]
        // A stored full backup may name no timeline, so only a cluster with several names its own.
        if let timeline = coordinator.known(\.timeline), !timeline.ancestors.isEmpty {
            arguments += ["--timeline", "\(timeline.id)"]
        }
        let process = Mutex<pid_t?>(nil)
        let (status, output) = try await withTaskCancellationHandler {
            try await BoundedCommand.result(arguments) { started in
                setpriority(__priority_which_t(PRIO_PROCESS.rawValue), id_t(started), 19)
                process.withLock { $0 = started }
                if Task.isCancelled { kill(started, SIGKILL) }
            }
        } onCancel: {
            if let process = process.withLock({ $0 }) { kill(process, SIGKILL) }
        }
        guard let report = try? JSONDocument.decode(RestoreReport.self, from: output.utf8) else {
            let reason = output.trimmingPrefix("Error: ").split(whereSeparator: \.isWhitespace).joined(separator: " ")
            throw BackupError(reason.isEmpty ? "the restore ended with status \(status)" : reason)
        }
        return report
    }
}
