import API
import Backup
import Basics
import Coordinator
import Ledger
import Logging
import Raft
import RaftLog
import Replica
import Services
import Synchronization

/// Ships committed entries to the backup while this node leads. Each file begins at the position in the replicated state,
/// so a new leader has nothing to take over.
final class LogShipper: NodePart {
    /// The committed entries after the shipped ones, as far as they were looked at.
    private struct Backlog {
        let position: ChainPosition
        var seen: LogIndex
        var bytes = 0
        /// When the oldest one was accepted. Notes of shipments don't count, or an idle cluster would never rest.
        var since: ContinuousClock.Instant?
        var isUrgent = false
    }

    /// As many as a node keeps digests of.
    private static let verificationsKept = 16

    let core: NodeCore
    private let archive: Archive
    private let wait: Duration
    private let backlog = Mutex<Backlog?>(nil)
    /// Shipped verifications whose digests are yet to be recorded.
    private let verifications = Mutex<[(index: LogIndex, chain: UInt64)]>([])

    init(_ core: NodeCore, _ archive: Archive, _ settings: BackupSettings) {
        self.core = core
        self.archive = archive
        wait = .seconds(settings.logSeconds)
    }

    /// The age of the oldest entry that the backup lacks; nil if it lacks none. Every node knows.
    var backlogAge: Duration? { backlog.withLock { $0?.since }.map { .now - $0 } }

    /// Looks at new entries, and returns whether a shipment is due. To be called a few times a second, from one task.
    func look(isLeading: Bool) -> Bool {
        guard let position = coordinator.backups.progress.log else { return isLeading }
        if isForked(position) { return isLeading }
        let (now, committed) = (coordinator.clock.now, coordinator.stateIndex)
        // An entry's time may lie in the future, and the clock may jump while the entry waits.
        func instant(of time: Int64?) -> ContinuousClock.Instant { .now - .microseconds(max(0, now - (time ?? now))) }
        var backlog =
            backlog.withLock { $0?.position == position ? $0 : nil }
            ?? Backlog(position: position, seen: LogIndex(position.last))
        while backlog.seen < committed, !backlog.isUrgent, isLeading || backlog.since == nil {
            let entries = (try? replica.entries(from: backlog.seen.next, through: committed, maxBytes: 1 << 20)) ?? []
            for entry in entries {
                backlog.seen = entry.index
                backlog.bytes += entry.payload.count
                if backlog.since == nil, !entry.isNoteOfShipment {
                    // A verification has the time of the entry before it.
                    backlog.since = instant(of: entry.isVerification ? nil : entry.timeMicroseconds)
                }
                if entry.isVerification || entry.kind == .noop { backlog.isUrgent = true }
            }
            if entries.isEmpty || backlog.bytes >= BackupFile.usualBytes { backlog.isUrgent = true }
        }
        if backlog.isUrgent { backlog.since = backlog.since ?? instant(of: position.timeMicroseconds) }
        self.backlog.withLock { $0 = backlog }
        return isLeading && (backlog.isUrgent || backlogAge ?? .zero >= wait)
    }

    /// A shipment is noted after its entries. Only a cluster that was recovered without a new timeline can be behind its note.
    private func isForked(_ position: ChainPosition) -> Bool { position.last > replica.lastIndex.rawValue }

    /// Ships one file, or begins a new chain where the old one can't go on.
    func ship() async throws {
        // A leader that has just started may still be applying old positions.
        let progress = try await coordinator.backups.current().progress
        let position = try await onOwnThread("backup-log") { [self] in
            guard let old = progress.log else {
                if progress.expectsEarlierBackups, try !Archive.exists(of: archive.clusterID, in: archive.target) {
                    throw BackupError(
                        "\(archive.target) lacks the backups from before the recovery: is it mounted? If it is a new "
                            + "target, run `redoubt backup now`")
                }
                return try beginChain(replacing: nil)
            }
            let reason: String
            do {
                return try write(after: old)
            } catch RaftLogError.compacted {
                reason = "the log does not reach back to what was shipped"
            } catch let error as BackupError where error.isDamage {
                reason = "\(error)"
            }
            // An empty target may be a mount point without its file server. Only an operator knows.
            if progress.wantedIndex <= old.last { try archive.checkPresence(of: old) }
            let position = try beginChain(replacing: old)
            logger.warning("the backup has a gap, and begins again with a full one", metadata: ["reason": "\(reason)"])
            return position
        }
        try await coordinator.backups.note(.shipped(position))
    }

    /// For a node that stops, when there may be no leader left. The next one finds the files.
    func shipRest() async throws {
        _ = look(isLeading: false)
        guard backlogAge != nil, let noted = coordinator.backups.progress.log else { return }
        try await onOwnThread("backup-log") { [self, last = coordinator.stateIndex.rawValue] in
            var position = noted
            while position.last < last { position = try write(after: position) }
        }
    }

    /// Only a chain that has a file counts, so a target that is away begins none.
    private func beginChain(replacing old: ChainPosition?) throws -> ChainPosition {
        try archive.checkIsOwn()
        let now = try archive.timeForNewChain(nowMicroseconds: coordinator.clock.now)
        let index = coordinator.stateIndex.previous
        return try write(after: archive.newChain(after: index, replacing: old, nowMicroseconds: now))
    }

    private func write(after position: ChainPosition) throws -> ChainPosition {
        let (first, last) = (LogIndex(position.last).next, coordinator.stateIndex)
        guard !isForked(position) else { throw BackupError.damage("the backup has entries that this cluster lacks") }
        guard first <= last else { return position }
        let entries = try replica.entries(from: first, through: last, maxBytes: BackupFile.usualBytes)
        guard !entries.isEmpty else { throw BackupError("the log has no entry \(first) yet") }
        let end = try archive.ship(entries, after: position, nowMicroseconds: coordinator.clock.now)
        let shipped = entries.filter(\.isVerification).map { (index: $0.index, chain: end.chain) }
        verifications.withLock { $0 = ($0 + shipped).suffix(Self.verificationsKept) }
        return end
    }

    /// Puts the digests that `redoubt verify` has asked for into the backup, as far as they are ready.
    func recordDigests() async {
        for (index, chain) in verifications.withLock({ $0 }) {
            do {
                guard let digest = try await coordinator.digest(at: index)?.digest else { continue }
                try await onOwnThread("backup-digest") { [archive] in
                    try archive.record(digest: digest, at: index, chain: chain)
                }
            } catch {
                logger.info("a digest is not in the backup", metadata: ["index": "\(index)", "reason": "\(error)"])
            }
            verifications.withLock { $0.removeAll { $0.index == index } }
        }
    }
}

extension LogEntry {
    fileprivate var isNoteOfShipment: Bool {
        guard kind == .command, payload.count < 512,
            case .shipped? = Command.change(in: payload, as: ChangeList<BackupNote>.self)?.all.first
        else { return false }
        return true
    }
}
