package import Backup
import Basics
import Foundation
package import Ledger
import Security

/// The section `backup` of a node's configuration.
package struct BackupSettings: Sendable {
    /// A folder, or `s3://bucket/folder`.
    package var target: String
    package var keyPath: String
    package var s3 = S3Options()
    /// An entry waits so long for others to be shipped with.
    var logSeconds = 5
    /// The log may grow to this size for entries that are not shipped yet.
    var logBytes = 2 << 30
    var fullMinutes = 60
    /// At which a full backup reads PostgreSQL.
    var bytesPerSecond = 16 << 20
    /// Nil: nothing is deleted.
    var retention: BackupRetention? = BackupRetention()
    /// See `PieceRenewal`. Nil: as the target needs it.
    var renewHours: Int?
    /// Where restores are tested; nil: they are not.
    package var scratchPostgres: String?
    /// In UTC.
    var testHour = 3

    package init(target: String, keyPath: String) {
        self.target = target
        self.keyPath = keyPath
    }

    /// Nil for S3.
    var folder: String? { target.hasPrefix("s3://") ? nil : String(target.trimmingPrefix("file://")) }

    /// Sends nothing yet.
    package func openTarget() throws -> any BackupTarget {
        guard let folder else { return try S3Target(url: target, options: s3) }
        guard !folder.contains("://") else {
            throw BackupError(
                "a target is a folder or s3://BUCKET/FOLDER; a server's URL belongs in backup.s3.endpoint")
        }
        // Faster than the log can grow, and with pauses for payments.
        return FolderTarget(path: folder, pace: Pace(bytesPerSecond: max(32 << 20, 2 * bytesPerSecond)))
    }

    /// Throws if this process may not use the folder or the credentials. A folder that is missing may be made or mounted later.
    func checkAccess() throws {
        if let folder, access(folder, R_OK | W_OK | X_OK) != 0, errno != ENOENT {
            throw FileError.lastSystemError(folder, "write to")
        }
        if let path = s3.credentialsPath, access(path, R_OK) != 0 { throw FileError.lastSystemError(path, "read") }
    }

    package func archive(of clusterID: String, in opened: (any BackupTarget)? = nil) throws -> Archive {
        Archive(target: try opened ?? openTarget(), clusterID: clusterID, key: try SealingKey.load(path: keyPath))
    }

    /// For full backups and tests. A new chain is of no use before its first full backup.
    ///
    /// A success that is dated in the future has no age, so the job is due.
    package func isDue(
        _ job: BackupProgress.Job, _ progress: BackupProgress, nowMicroseconds now: Int64
    ) -> Bool {
        guard let log = progress.log else { return false }
        guard let full = progress.successes[.full], full.chain == log.chain else { return job == .full }
        let last = (progress.successes[job]?.timeMicroseconds).flatMap { ClusterClock.isFuture($0, at: now) ? nil : $0 }
        if job == .full {
            guard let last else { return true }
            return full.index < progress.wantedIndex || now - last >= Int64(fullMinutes) * 60_000_000
        }
        func night(_ time: Int64) -> Int64 { (time / 3_600_000_000 - Int64(testHour)) / 24 }
        return scratchPostgres != nil && last.map(night) != night(now)
    }
}

extension BackupSettings {
    init(_ section: inout ConfigurationSection) throws {
        self.init(target: try section.string("target"), keyPath: try section.string("key"))
        try section.read("log_seconds", into: &logSeconds, in: 1...3_600)
        try section.read("log_bytes", into: &logBytes, in: (128 << 20)...(1 << 40))
        try section.read("full_minutes", into: &fullMinutes, in: 1...44_640)
        try section.read("bytes_per_second", into: &bytesPerSecond, in: (1 << 20)...(1 << 34))
        renewHours = try section.optionalInteger("renew_hours", in: 0...100_000)
        scratchPostgres = try section.optionalString("scratch_postgres")
        try section.read("test_hour", into: &testHour, in: 0...23)
        try section.optionalSection("retention") { section in
            var kept = BackupRetention()
            try section.read("hours", into: &kept.hours, in: 0...1_000)
            try section.read("days", into: &kept.days, in: 0...1_000)
            try section.read("weeks", into: &kept.weeks, in: 0...1_000)
            retention = try section.optionalBoolean("enabled") == false ? nil : kept
            return ()
        }
        try section.optionalSection("s3") { section in
            s3.endpoint = try section.optionalString("endpoint")
            s3.region = try section.optionalString("region")
            s3.credentialsPath = try section.optionalString("credentials")
            s3.authorityPath = try section.optionalString("authority")
            return try section.read("timeout_milliseconds", into: &s3.timeoutMilliseconds, in: 100...600_000)
        }
    }
}
