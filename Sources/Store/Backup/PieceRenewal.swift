package import Basics

/// A target counts locks and age rules from the day on which a file was written, and pieces are needed for longer. So they
/// are copied to new names, which takes no permission beyond those for a backup.
package struct PieceRenewal: Sendable {
    private static let hour: UInt64 = 3_600_000_000
    /// Half of the shortest lock or rule that S3 has.
    private static let leastHours = 12
    /// More than the default retention keeps. Earlier ones have had their turn.
    private static let recentBackups = 48

    private let archive: Archive
    private let stored: StoredPieces
    private let now: UInt64
    private let fullNames: [String]
    /// The age at which a piece is copied; 0: never.
    package private(set) var hours = 0
    /// The target may have a lock or a rule, and does not say.
    package private(set) var isGuessed = false

    /// Blocks.
    ///
    /// - Parameter wanted: nil for half of the time that the target gives a file.
    package init(_ archive: Archive, hours wanted: Int?, nowMicroseconds: Int64) throws {
        let (now, stored) = (UInt64(nowMicroseconds), try StoredPieces(archive))
        let names = try archive.names(in: .full, before: Archive.name(now + 1))
        self.archive = archive
        self.stored = stored
        self.now = now
        fullNames = Array(names.suffix(Self.recentBackups))
        hours = wanted ?? 0
        guard wanted == nil, let last = names.last else { return }
        let tags = try archive.fullBackups(after: String(last.prefix(20))).readable.last?.tags ?? []
        let files = tags.compactMap { stored.newest[$0] }.sorted()
        // The oldest file may have a shorter lock than the bucket gives today.
        for file in Set(files.prefix(1)).union(files.suffix(1)) {
            for term in try archive.target.terms(of: archive.path(.pieces, file)) {
                var half = Self.leastHours
                if case .ends(let end) = term {
                    let written = Int64(min(now, Archive.numbers(of: file).first))
                    half = max(half, Int((end - written) / Int64(2 * Self.hour)))
                } else {
                    isGuessed = true
                }
                hours = hours == 0 ? half : min(hours, half)
            }
        }
    }

    /// Copies the pieces of that age, the oldest first. A piece that the last backup no longer has is copied one last time,
    /// so that it lasts as long as the backups that have it. Blocks. It goes on after a damaged piece, and throws at the end.
    package func run(pace: Pace, while isWanted: () -> Bool) throws {
        guard hours > 0, let first = fullNames.first else { return }
        let lastBegin = Archive.lastBegin(among: fullNames, upTo: now)
        var lastUses: [UInt128: UInt64] = [:]
        for full in try archive.fullBackups(after: String(first.prefix(20))).readable {
            let begin = min(lastBegin, Archive.numbers(of: full.name).first)
            for tag in full.tags { lastUses[tag] = max(begin, lastUses[tag] ?? 0) }
        }
        var damage: BackupError?
        for file in stored.newest.values.sorted() {
            let (tag, written) = (StoredPieces.tag(ofFile: file), Archive.numbers(of: file).first)
            guard let lastUse = lastUses[tag], written < lastUse else { continue }
            guard lastUse < lastBegin || (now - written) / Self.hour >= UInt64(hours) else { continue }
            guard isWanted() else { return }
            do {
                let rows = try stored.rows(of: tag)
                try archive.create(.pieces, StoredPieces.name(of: tag, time: lastUse), rows)
                pace.spend(rows.count)
            } catch let error as BackupError where error.isDamage {
                damage = damage ?? error
            }
        }
        if let damage { throw damage }
    }
}
