import Ledger

/// Which full backups stay. The log stays from the oldest of them on, so every moment since then can be restored.
package struct BackupRetention: Sendable, Equatable {
    /// One for each of the last so many hours, days and weeks.
    package var hours = 24
    package var days = 7
    package var weeks = 5

    private static let hour: UInt64 = 3_600_000_000
    /// No full backup takes so long to write.
    fileprivate static let day = 24 * hour

    package init() {}

    /// The first of each hour, day and week, in each chain; and the last two, however old.
    ///
    /// - Parameter backups: oldest first, with times in microseconds since 1970.
    /// - Returns: their places in `backups`.
    package func kept(of backups: [(time: UInt64, chain: UInt64)], now: UInt64) -> Set<Int> {
        var kept = Set(backups.indices.suffix(2))
        for (length, count) in [(Self.hour, hours), (Self.day, days), (7 * Self.day, weeks)] where count > 0 {
            var periods: Set<[UInt64]> = []
            for (place, backup) in backups.enumerated() where backup.time / length + UInt64(count) >= now / length {
                if periods.insert([backup.chain, backup.time / length]).inserted { kept.insert(place) }
            }
        }
        return kept
    }
}

extension Archive {
    /// Deletes what the retention does not keep. An interruption leaves every remaining full backup whole.
    ///
    /// It goes on after a refused deletion, and throws at the end. A full backup that stays keeps all that it needs.
    package func prune(_ retention: BackupRetention, nowMicroseconds: Int64) throws {
        let now = UInt64(nowMicroseconds)
        let (readable, unreadable) = try fullBackups()
        if let foreign = try ownership(of: (readable, unreadable)).foreign {
            throw BackupError(
                "nothing is deleted beside the backups of another timeline. Delete those with `redoubt backup forget` "
                    + "when you do not need them. Found: \(foreign)")
        }
        var removal = Removal(archive: self)
        // Those of an earlier key grow old like the others.
        let all: [(name: String, log: ChainPosition?)] =
            unreadable.map { ($0.name, nil) } + readable.map { ($0.name, $0.log) }
        var kept = retention.kept(of: all.map { (Self.numbers(of: $0.name).first, $0.log?.chain ?? 0) }, now: now)
        for place in all.indices where !kept.contains(place) {
            if !removal.remove(.full, all[place].name) { kept.insert(place) }
        }

        for folder in [Folder.parts, .needs, .privacy] {
            for name in try names(in: folder) {
                let owner = all.firstIndex { name.hasPrefix($0.name) }
                let isNeeded =
                    owner.map(kept.contains) ?? (Self.numbers(of: name).first > now - min(now, BackupRetention.day))
                if !isNeeded { removal.remove(folder, name) }
            }
        }

        var (needed, logNames, lastUnknown): (Set<UInt128>, [String], UInt64) = ([], [], 0)
        var ofThisKey: Set<UInt128> = []
        for place in kept {
            do {
                let found =
                    try place < unreadable.count
                    ? needs(ofFull: all[place].name) : BackupNeeds(readable[place - unreadable.count])
                needed.formUnion(found.tags)
                if place >= unreadable.count { ofThisKey.formUnion(found.tags) }
                logNames.append(found.logName)
            } catch let error as BackupError where error.isDamage {
                // It may need any earlier piece, and all of the log.
                lastUnknown = max(lastUnknown, Self.numbers(of: all[place].name).first)
                logNames.append("")
            }
        }
        let lastBegin = Self.lastBegin(among: all.map(\.name), upTo: now)
        let pieces = try names(in: .pieces, before: Self.name(lastBegin + 1))
        let newest = Dictionary(pieces.map { (StoredPieces.tag(ofFile: $0), $0) }, uniquingKeysWith: { max($0, $1) })
        for name in pieces where Self.numbers(of: name).first > lastUnknown {
            let tag = StoredPieces.tag(ofFile: name)
            if !needed.contains(tag) {
                removal.remove(.pieces, name)
            } else if ofThisKey.contains(tag), let copy = newest[tag], copy != name {
                try removal.remove(piece: name, replacedBy: copy)
            }
        }
        if let oldest = logNames.min() {
            for folder in [Folder.log, .merged, .digests] {
                for name in try names(in: folder, before: oldest) { removal.remove(folder, name) }
            }
        }
        for name in try outdatedDamageNotes(heededBy: readable.last) { removal.remove(.damage, name) }
        if let reason = removal.firstReason {
            throw BackupError("\(removal.left) old files are not deleted: \(reason)")
        }
    }
}

/// Deletes files, and counts those that stay.
private struct Removal {
    /// After so many refusals in a row, the rest of a folder waits for the next time.
    private static let patience = 100

    private let archive: Archive
    private(set) var left = 0
    private(set) var firstReason: String?
    private var refusals: [Archive.Folder: Int] = [:]

    init(archive: Archive) { self.archive = archive }

    /// If the copy is damaged it goes instead, and is made again.
    mutating func remove(piece name: String, replacedBy copy: String) throws {
        do {
            if refusals[.pieces, default: 0] < Self.patience { _ = try archive.read(.pieces, copy) }
            remove(.pieces, name)
        } catch let error as BackupError where error.isDamage {
            remove(.pieces, copy)
        }
    }

    @discardableResult
    mutating func remove(_ folder: Archive.Folder, _ name: String) -> Bool {
        if refusals[folder, default: 0] < Self.patience {
            do {
                try archive.target.remove(archive.path(folder, name))
                refusals[folder] = 0
                return true
            } catch {
                refusals[folder, default: 0] += 1
                if firstReason == nil { firstReason = "\(error)" }
            }
        }
        left += 1
        return false
    }
}
