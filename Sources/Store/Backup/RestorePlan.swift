import API
import Basics
import Ledger
import LedgerStore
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
    /// The timeline that is restored. The full backup may be that of an ancestor.
    let timeline: ArchivedTimeline
    private let timelines: [ArchivedTimeline]
    package let full: FullBackup
    let snapshotPath: String
    let state: RestoredState
    /// The last entry to restore.
    package private(set) var last: LogIndex
    /// The last digest of the old cluster up to there.
    private(set) var recorded: (index: LogIndex, digest: String)
    private var forks = ForkDetector()
    /// What is wrong with the backup, and does not prevent this restore.
    package private(set) var warnings: [String] = []

    /// Blocks. Where a full backup is damaged, it takes an earlier one of the same chain, and more of the log.
    ///
    /// - Parameters:
    ///   - snapshotPath: the snapshot is written there, and its pieces into a folder beside it. Those that an earlier
    ///     attempt has left there are not read again.
    ///   - cacheBytes: the memory for the state's records.
    ///   - accept: may refuse a full backup before it is read.
    package init(
        _ archive: Archive, to goal: RestoreGoal, snapshotPath: String,
        cacheBytes: Int = RestoredState.defaultCacheBytes,
        progress: (String) -> Void,
        accept: (FullBackup) throws -> Void
    ) throws {
        let (all, unreadable) = try archive.fullBackups()
        guard !all.isEmpty else { throw archive.lack(unreadable) }
        timelines = try archive.timelines(of: all)
        timeline = try timelines.chosen(archive.chosenTimeline)
        let readable = timelines.filter(timeline.includes).flatMap(\.fulls)
        let oldest = readable[0]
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
                state = try RestoredState(
                    of: full, in: archive, snapshotPath: snapshotPath, cacheBytes: cacheBytes, progress: progress)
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
        self.archive = archive
        self.full = full
        self.snapshotPath = snapshotPath
        last = LogIndex(full.index)
        recorded = (last, full.digest)
        let position = try findLastEntry(goal)
        try warnOfLaterFork(after: position)
        // Nobody shall get less than the backup has without asking for it.
        if try last < least || goal == .latest && hasLaterChain() {
            let reasons = warnings + ["the backup has a gap after entry \(last), and no usable full backup after it"]
            throw BackupError(reasons.joined(separator: "; ") + ". To go without what came later, add --to \(last)")
        }
        if let left = timeline.named?.ancestors.first(where: { $0.id == full.timeline?.id }),
            last.rawValue > left.lastIndex
        {
            warnings.append("the entries after \(left.lastIndex) were lost in a recovery, and are restored here")
        }
        do {
            recorded = try archive.lastDigest(after: recorded.index, through: last, chain: full.log.chain) ?? recorded
        } catch let error as BackupError where error.isDamage {
            warnings.append("\(error)")
        }
    }

    // MARK: What comes after the restored entry

    /// The timelines that are neither ancestors nor descendants.
    private var foreign: [ArchivedTimeline] { timelines.filter { !timeline.includes($0) && !$0.includes(timeline) } }

    func isForeign(_ id: TimelineID) -> Bool { foreign.contains { $0.id == id } }

    /// Oldest first, with those of descendants.
    var laterFulls: [FullBackup] {
        timelines.filter { !isForeign($0.id) }.flatMap(\.fulls).filter { $0.index > last.rawValue }
    }

    /// The log files after a position, with those of later chains that are not foreign.
    func logNames(after position: ChainPosition, before: String? = nil, onDamage: (BackupError) -> Void) throws
        -> [String]
    {
        let skipped = Set(foreign.flatMap(\.fulls).map(\.log.chain))
        return try archive.logNames(after: position.lastName, before: before, onDamage: onDamage).filter {
            !skipped.contains(Archive.numbers(of: $0).first)
        }
    }

    /// Whether there are later entries in a chain that has no full backup yet.
    private func hasLaterChain() throws -> Bool {
        let known = Set(timelines.flatMap(\.fulls).map(\.log.chain))
        return try archive.names(in: .log, after: Archive.name(full.log.chain + 1)).map(Archive.numbers).contains {
            !known.contains($0.first) && $0.second > last.rawValue
        }
    }

    // MARK: The last entry

    /// Returns a position of the chain that is not after the last entry.
    private mutating func findLastEntry(_ goal: RestoreGoal) throws -> ChainPosition {
        forks.term = try LedgerSnapshot.header(path: snapshotPath, clusterID: archive.clusterID).term
        try pass(fork: ForkDetector.fork(before: full, among: timeline.fulls), for: goal)
        var position = full.log
        var time = full.timeMicroseconds
        let lastName = try archive.lastLogName(after: position) ?? ""
        while position.nextName <= lastName, goal != .entry(last) {
            let file: LogFile
            do {
                file = try archive.logFile(after: position)
            } catch let error as BackupError where error.isDamage {
                throw BackupError.damage("\(error). To go without what came later, use --to \(last)")
            }
            for entry in file.entries where entry.index > last {
                guard goal.includes(entry.index, timeMicroseconds: entry.timeMicroseconds) else {
                    try checkClock(at: entry, after: position, for: goal)
                    return position
                }
                try pass(fork: forks.fork(at: entry), for: goal)
                last = entry.index
                time = entry.timeMicroseconds ?? time
            }
            position = file.end
        }
        guard [.latest, .entry(last), .time(microseconds: time)].contains(goal) else {
            throw BackupError(
                "the backup does not reach so far, only to \(Self.words(last.rawValue, time)): use --to \(last)")
        }
        return position
    }

    /// A fork shows only where the lost members' entries end, so the last entry may be among them.
    private mutating func warnOfLaterFork(after position: ChainPosition) throws {
        guard full.timeline == nil else { return }
        let end = laterFulls.first { $0.timeline != nil && $0.log.chain == position.chain }?.log.nextName
        var seen = last
        for name in try logNames(after: position, before: end ?? Archive.name(position.chain + 1), onDamage: { _ in }) {
            guard let file = laterFile(named: name, mayHide: "a fork") else { continue }
            for entry in file.entries where entry.index > seen {
                if entry.index != seen.next { forks = ForkDetector() }
                seen = entry.index
                guard let fork = forks.fork(at: entry) else { continue }
                return warnings.append(
                    "\(fork). Unless \(last) is below the entry that `recover` has printed, this restore ends with "
                        + "entries that only the lost members had")
            }
        }
    }

    /// Nil if the file can't be read, which after the restored entry must not prevent the restore.
    private mutating func laterFile(named name: String, mayHide subject: String) -> LogFile? {
        do {
            return try archive.logFile(named: name)
        } catch {
            let doubt = "a later file that can't be read may hide \(subject)"
            if !warnings.contains(where: { $0.hasPrefix(doubt) }) { warnings.append("\(doubt): \(error)") }
            return nil
        }
    }

    /// Only a person who names an entry gets a mixture of two histories.
    private mutating func pass(fork: String?, for goal: RestoreGoal) throws {
        guard let fork else { return }
        guard case .entry = goal else {
            throw BackupError(
                "\(fork). The two histories are equal before the entry that `recover` has printed, which is at most "
                    + "\(last): name the entry before that one with --to")
        }
        warnings.append(fork)
    }

    /// The log's time never falls, so after a clock that was ahead, entries have later times than they really had. That
    /// shows if the first entry that is left out was already in the backup before its own time.
    private mutating func checkClock(at entry: LogEntry, after position: ChainPosition, for goal: RestoreGoal) throws {
        guard case .time(let moment) = goal, let claimed = entry.timeMicroseconds else { return }
        var writes = laterFulls.filter { $0.log.last > last.rawValue }.map {
            (time: $0.beganMicroseconds, last: $0.index)
        }
        // For a clock that was ahead for more than a day, the full backups must do.
        let end = laterFulls.first { $0.timeMicroseconds > claimed + 86_400_000_000 }?.log.nextName
        for name in try logNames(after: position, before: end, onDamage: { _ in }) {
            guard let file = laterFile(named: name, mayHide: "a jump of the clock") else { continue }
            if let written = file.writtenMicroseconds, written < claimed { writes.append((written, file.end.last)) }
        }
        guard writes.contains(where: { ClusterClock.isFuture(claimed, at: $0.time) }) else { return }
        let certain = writes.filter { $0.time <= moment }.map(\.last).max() ?? last.rawValue
        throw BackupError(
            "the cluster's clock has jumped, so the times from \(Self.words(entry.index.rawValue, claimed)) on do not "
                + "show what was accepted until that moment. At least the entries up to \(certain) were: use --to "
                + "\(certain), or a later entry")
    }

    private static func words(_ index: UInt64, _ time: Int64) -> String { "entry \(index) of \(RFC3339.text(time))" }
}
