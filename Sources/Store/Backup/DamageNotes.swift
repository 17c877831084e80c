/// A full backup relies on pieces and erasures that were stored before it, and can't read them all each time. So every reader
/// that finds a file damaged leaves a note of the same name, and the next backup stores that content again.
///
/// Damage seldom comes alone, and a restore stops at the first. So a note that the last full backup did not know makes the
/// next one read every piece that it relies on.
extension Archive {
    /// Runs `reading`, and notes the damage that it throws.
    func notingDamage<Value>(in folder: Folder, _ name: String, _ reading: () throws -> Value) throws -> Value {
        do {
            return try reading()
        } catch let damage as BackupError where damage.isDamage {
            do {
                // The next backup sees by itself that a piece or an erasure is missing.
                if try target.exists(path(folder, name)) { try createUnlessPresent(.damage, name, []) }
            } catch {
                throw BackupError.damage(
                    "\(damage). Delete it, so that the next backup writes it again; no note can be left (\(error))")
            }
            throw damage
        }
    }

    /// For files that no later backup relies on. Their damage is reported, whether or not a note can be left.
    func tryToNote(_ error: BackupError, about name: String) {
        if error.isDamage, !error.isWithheld { try? createUnlessPresent(.damage, name, []) }
    }

    /// Only for the last full backup, because pruning may have begun to delete any other. One note is enough.
    func noteMissingPiece(of last: FullBackup, in stored: StoredPieces) throws {
        guard let missing = last.tags.first(where: { stored.newest[$0] == nil }) else { return }
        try createUnlessPresent(.damage, StoredPieces.name(of: missing, time: UInt64(last.beganMicroseconds)), [])
    }

    /// The names of the files that were found damaged.
    func notedDamage() throws -> Set<String> { Set(try names(in: .damage)) }

    /// Whether damage was found since the last full backup began, so that it may not restore.
    package func hasUnheededDamage() throws -> Bool {
        let notes = try notedDamage()
        guard !notes.isEmpty else { return false }
        let lastBegin = Self.lastBegin(among: try names(in: .full), upTo: .max)
        return try hasUnheeded(notes, after: fullBackups(after: Self.name(lastBegin)).readable.last)
    }

    func hasUnheeded(_ notes: Set<String>, after full: FullBackup?) -> Bool {
        let heeded = Set(StoredPieces.tags(in: full?.heededNotes))
        return notes.contains { !heeded.contains(tag(of: $0)) }
    }

    /// The notes that a full backup has heeded, and whose files are gone.
    func outdatedDamageNotes(heededBy full: FullBackup?) throws -> [String] {
        let heeded = Set(StoredPieces.tags(in: full?.heededNotes))
        return try names(in: .damage).filter { name in
            try heeded.contains(tag(of: name))
                && !Folder.allCases.contains { try $0 != .damage && target.exists(path($0, name)) }
        }
    }
}
