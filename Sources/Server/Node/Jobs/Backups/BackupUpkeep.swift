import Backup
import Basics
import Coordinator
import Ledger
import LedgerStore
import Logging
import Synchronization

/// What follows a full backup: pieces are renewed, old files deleted, and small ones merged.
final class BackupUpkeep: Sendable, NodePart {
    let core: NodeCore
    private let archive: Archive
    private let settings: BackupSettings
    private let hasWarned = Atomic(false)

    init(_ core: NodeCore, _ archive: Archive, _ settings: BackupSettings) {
        self.core = core
        self.archive = archive
        self.settings = settings
    }

    /// Returns the reason if a step has failed.
    func run(while isAssigned: @escaping @Sendable () -> Bool) async -> String? {
        let renewing = await failure("pieces are not renewed") { [self] in try renew(while: isAssigned) }
        let pruning = await failure("old backups are not deleted") { [self] in
            guard let retention = settings.retention, isAssigned(), coordinator.clock.standing == .agreed else {
                return
            }
            try archive.prune(retention, nowMicroseconds: coordinator.clock.now)
            try archive.mergeLog(nowMicroseconds: coordinator.clock.now)
        }
        let reason: String? = renewing.map { "pieces are not renewed: \($0)" } ?? pruning
        return reason?.bounded(toBytes: BackupNote.maximumReasonBytes)
    }

    private func renew(while isAssigned: () -> Bool) throws {
        let renewal = try PieceRenewal(archive, hours: settings.renewHours, nowMicroseconds: coordinator.clock.now)
        if renewal.isGuessed, !hasWarned.exchange(true, ordering: .relaxed) {
            logger.warning(
                "the bucket does not say how long files last; allow s3:GetObjectRetention or set backup.renew_hours",
                metadata: ["renew_hours": "\(renewal.hours)"])
        }
        let pace = Pace(bytesPerSecond: settings.bytesPerSecond, share: store.backgroundShare)
        try renewal.run(pace: pace, while: isAssigned)
    }

    private func failure(_ message: Logger.Message, _ work: @escaping @Sendable () throws -> Void) async -> String? {
        do {
            try await onOwnThread("backup-upkeep", work)
            return nil
        } catch {
            if !Task.isCancelled { logger.warning(message, metadata: ["error": "\(error)"]) }
            return "\(error)"
        }
    }
}
