import API
import Ledger
package import Raft
import RaftLog

/// How far a restore goes.
package enum RestoreGoal: Equatable, Sendable {
    case latest
    case entry(LogIndex)
    /// All that was accepted until then.
    case time(microseconds: Int64)

    fileprivate func includes(_ index: LogIndex, timeMicroseconds: Int64?) -> Bool {
        switch self {
        case .latest: true
        case .entry(let last): index <= last
        case .time(let last): timeMicroseconds ?? last <= last
        }
    }
}

/// What a restore will use. All of it has been read and checked, before a database is touched.
package struct RestorePlan: Sendable {
    let archive: Archive
    package let full: FullBackup
    let snapshotPath: String
    /// The last entry to restore.
    package private(set) var last: LogIndex
    /// The last digest of the old cluster up to there.
    private(set) var recorded: (index: LogIndex, digest: String)
    /// What is wrong with the backup, and does not prevent this restore.
    package private(set) var warnings: [String] = []

    /// Blocks. Where a full backup is damaged, it takes an earlier one of the same chain, and more of the log.
    ///
    /// - Parameters:
    ///   - snapshotPath: the snapshot is written there, and its pieces into a folder beside it. Those that an earlier
    ///     attempt has left there are not read again.
    ///   - accept: may refuse a full backup before it is read.
    package init(
        _ archive: Archive, to goal: RestoreGoal, snapshotPath: String, progress: (String) -> Void,
        accept: (FullBackup) throws -> Void
    ) throws {
        let (readable, unreadable) = try archive.fullBackups()
        guard let oldest = readable.first else { throw archive.lack(unreadable) }
        var usable = readable.filter { goal.includes(LogIndex($0.index), timeMicroseconds: $0.timeMicroseconds) }
        guard var full = usable.popLast() else {
            let reasons = ["the backup begins later, with \(Self.words(oldest.index, oldest.timeMicroseconds))"]
            throw BackupError((reasons + unreadable.suffix(1).map { "\($0.error)" }).joined(separator: "; "))
        }
        let least = LogIndex(full.index)
        warnings = unreadable.filter { $0.name > full.name }.map { "\($0.error)" }
        while true {
            try accept(full)
            do {
                try archive.download(full, to: snapshotPath)
                if !full.tags.isEmpty { try archive.downloadPieces(ofSnapshot: snapshotPath, progress: progress) }
                break
            } catch let error as BackupError where error.isDamage {
                guard let earlier = usable.popLast() else { throw error }
                guard earlier.log.chain == full.log.chain else {
                    throw BackupError.damage("\(error). `redoubt backup list` shows earlier moments for --to")
                }
                warnings.append("\(error)")
                full = earlier
            }
        }
        (self.archive, self.full, self.snapshotPath) = (archive, full, snapshotPath)
        last = LogIndex(full.index)
        recorded = (last, full.digest)
        try findLastEntry(goal)
        // Nobody shall get less than the backup has without asking for it.
        let later = goal == .latest ? try archive.names(in: .log, after: Archive.name(full.log.chain + 1)) : []
        if last < least || later.contains(where: { Archive.numbers(of: $0).second > last.rawValue }) {
            let reasons = warnings + ["the backup has a gap after entry \(last), and no usable full backup after it"]
            throw BackupError(reasons.joined(separator: "; ") + ". To go without what came later, add --to \(last)")
        }
        do {
            recorded = try archive.lastDigest(after: recorded.index, through: last, chain: full.log.chain) ?? recorded
        } catch let error as BackupError where error.isDamage {
            warnings.append("\(error)")
        }
    }

    private mutating func findLastEntry(_ goal: RestoreGoal) throws {
        var (position, time) = (full.log, full.timeMicroseconds)
        let lastName = try archive.lastLogName(after: position) ?? ""
        while position.nextName <= lastName, goal != .entry(last) {
            let file: LogFile
            do {
                file = try archive.logFile(after: position)
            } catch let error as BackupError where error.isDamage {
                throw BackupError.damage("\(error). To go without what came later, use --to \(last)")
            }
            for entry in file.entries where entry.index > last {
                guard goal.includes(entry.index, timeMicroseconds: entry.timeMicroseconds) else { return }
                (last, time) = (entry.index, entry.timeMicroseconds ?? time)
            }
            position = file.end
        }
        guard [.latest, .entry(last), .time(microseconds: time)].contains(goal) else {
            throw BackupError(
                "the backup does not reach so far, only to \(Self.words(last.rawValue, time)): use --to \(last)")
        }
    }

    private static func words(_ index: UInt64, _ time: Int64) -> String { "entry \(index) of \(RFC3339.text(time))" }
}
