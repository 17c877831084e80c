import API
import Backup
import Basics
import Coordinator
import Detection
import Gateway
import Ledger
import Services

/// What operators see of the backups.
extension BackupScheduler {
    func status() async throws(BackendError) -> BackupStatus {
        let progress = try await coordinator.backups.current().progress
        func job(_ job: BackupProgress.Job) -> BackupStatus.Job {
            let last = progress.successes[job]
            return .init(index: last?.index, microseconds: last?.timeMicroseconds, failure: failure(of: job, progress))
        }
        var status = BackupStatus(
            target: "\(archive.target)", node: progress.node == 0 ? nil : progress.node,
            log: .init(
                index: progress.log?.last, microseconds: progress.log?.timeMicroseconds,
                failure: progress.failures[.log]),
            full: job(.full), test: job(.test), pruneFailure: progress.pruneFailure)
        status.timeline = archive.ownTimeline()?.id.description
        status.unconfirmedSince = progress.unconfirmedSinceMicroseconds.map(RFC3339.text)
        return status
    }

    private func failure(of job: BackupProgress.Job, _ progress: BackupProgress) -> String? {
        job == .test && settings.scratchPostgres == nil ? nil : progress.failures[job]
    }

    func requestFull() async throws(BackendError) -> BackupReceipt {
        let index = try await coordinator.backups.current().index
        try await coordinator.backups.note(.wanted(index: index))
        return BackupReceipt(index: index)
    }

    /// The first that there is of a failure, damage, a gap and an old full backup.
    var problem: ClusterStatus.Problem? {
        let progress = coordinator.backups.progress
        let failures: [(String, String?)] = [
            ("the log is not backed up", failure(of: .log, progress)),
            ("the full backup fails", failure(of: .full, progress)),
            ("the test of a restore fails", failure(of: .test, progress)),
            ("old backups are not deleted", progress.pruneFailure),
        ]
        for case (let trouble, let reason?) in failures {
            let step =
                "Mount it for writing. With the package, add it as ReadWritePaths= with `systemctl edit redoubt`."
            let isReadOnly = reason.contains("Read-only file system")
            return .init(.backup, "\(trouble): \(reason)", nextStep: isReadOnly ? step : nil)
        }
        if targetWatch.seesDamage { return .init(.backup, "a check has found damage, so the backup may not restore") }
        let gap = ageSeconds(of: .log, progress)
        if gap > 60 + settings.logSeconds {
            return .init(.backup, "a restore would lack the last \(Words.duration(gap))")
        }
        let age = ageSeconds(of: .full, progress)
        guard age > 86_400 + 60 * settings.fullMinutes else { return nil }
        return .init(.backup, "the last full backup is \(Words.duration(age)) old")
    }

    /// What has never succeeded is as old as this process. A time in the future counts as that far in the past, so that
    /// it can't pass for fresh.
    private func ageSeconds(of job: BackupProgress.Job, _ progress: BackupProgress) -> Int64 {
        let now = coordinator.clock.now
        var since = progress.successes[job]?.timeMicroseconds ?? startMicroseconds
        if job == .log, let chain = progress.log?.chain {
            // Without a full backup nothing of a chain can be restored.
            let isOfUse = progress.successes[.full]?.chain == chain
            since = isOfUse ? now - (shipper.backlogAge ?? .zero).components.seconds * 1_000_000 : Int64(chain)
        }
        return abs(now - since) / 1_000_000
    }

    func registerMetrics(in registry: PrometheusRegistry) {
        registry.describe("redoubt_backup_log_age_seconds", "Age of the oldest entry that the backup lacks, or 0.")
        registry.describe("redoubt_backup_full_age_seconds", "Time since the last full backup.")
        registry.describe("redoubt_backup_test_age_seconds", "Time since a restore last proved the backup.")
        registry.describe("redoubt_backup_failing", "1 if the last attempt failed, else 0.")
        registry.describe(
            "redoubt_backup_unconfirmed_seconds", "Time for which no second node has confirmed the full backups, or 0.")
        registry.onCollect { [self, unowned registry] in
            let progress = coordinator.backups.progress
            let now = coordinator.clock.now
            registry.gauge("redoubt_backup_failing", [("kind", "prune")]).set(
                Int64(progress.pruneFailure == nil ? 0 : 1))
            registry.gauge("redoubt_backup_unconfirmed_seconds").set(
                abs(now - (progress.unconfirmedSinceMicroseconds ?? now)) / 1_000_000)
            for job in BackupProgress.Job.allCases {
                registry.gauge("redoubt_backup_\(job)_age_seconds").set(ageSeconds(of: job, progress))
                registry.gauge("redoubt_backup_failing", [("kind", "\(job)")]).set(
                    Int64(failure(of: job, progress) == nil ? 0 : 1))
            }
        }
    }
}

extension NodeBackend {
    func backupStatus() async throws(BackendError) -> BackupStatus { try await backupService().status() }
    func requestBackup() async throws(BackendError) -> BackupReceipt { try await backupService().requestFull() }

    private func backupService() throws(BackendError) -> BackupScheduler {
        guard let scheduler else { throw .notFound(what: "backup target in this node's configuration") }
        return scheduler
    }
}
