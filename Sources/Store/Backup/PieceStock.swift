/// The stored pieces that a new full backup may refer to. All calls block.
struct PieceStock {
    /// The backups read the files that they refer to in turn, each once in this time.
    private static let turnMicroseconds: UInt64 = 7 * 86_400_000_000
    /// Each backup also reads so many at random.
    private static let samples = 8

    /// Nil if there is none, or if it is damaged or has another key.
    let lastBackup: FullBackup?
    private let time: UInt64
    private let lastBegin: UInt64
    private let inherited: Set<UInt128>
    private let stored: StoredPieces
    /// The names of the files that were found damaged.
    let noted: Set<String>
    let hasNewDamage: Bool

    /// - Parameter time: when the new backup began.
    init(_ archive: Archive, time: UInt64) throws {
        self.time = time
        lastBegin = Archive.lastBegin(among: try archive.names(in: .full), upTo: time)
        lastBackup = try archive.fullBackups(after: Archive.name(lastBegin)).readable.last
        inherited = Set(lastBackup?.tags ?? [])
        stored = try StoredPieces(archive)
        if let lastBackup { try archive.noteMissingPiece(of: lastBackup, in: stored) }
        noted = try archive.notedDamage()
        hasNewDamage = archive.hasUnheeded(noted, after: lastBackup)
    }

    /// Whether it has a file that pruning spares: one of the last full backup, or of an attempt since then.
    func isSpared(_ tag: UInt128) -> Bool {
        guard let name = stored.newest[tag] else { return false }
        return inherited.contains(tag) || Archive.numbers(of: name).first > lastBegin
    }

    func isNoted(_ tag: UInt128) -> Bool { stored.newest[tag].map(noted.contains) == true }

    /// Nil if it is damaged or missing.
    func soundContent(of tag: UInt128) throws -> [UInt8]? {
        do { return try stored.rows(of: tag) } catch let error as BackupError where error.isDamage { return nil }
    }

    /// Reads some of them, or all after any damage. Leaves out those that are damaged.
    func usable(among tags: [UInt128]) throws -> Set<UInt128> {
        let spared: Set<UInt128> = Set(tags).filter(isSpared)
        let due: Set<UInt128> = spared.filter { hasNewDamage || isNoted($0) || hasTurn($0) }
        let read = due.union(spared.shuffled().prefix(Self.samples))
        let damaged: Set<UInt128> = try read.filter { try soundContent(of: $0) == nil }
        // Damage with a note is no news: the backup that has heeded the note has read all.
        let rest: Set<UInt128> = damaged.allSatisfy(isNoted) ? [] : spared.subtracting(read)
        return spared.subtracting(damaged).subtracting(try rest.filter { try soundContent(of: $0) == nil })
    }

    /// A tag is a hash, and so gives each piece its own moment of the week.
    private func hasTurn(_ tag: UInt128) -> Bool {
        let shift = UInt64(truncatingIfNeeded: tag) % Self.turnMicroseconds
        return (lastBegin + shift) / Self.turnMicroseconds < (time + shift) / Self.turnMicroseconds
    }
}
