/// A full backup relies on pieces and erasures that were stored before it, and can't read them all. So every reader that
/// finds such a file damaged leaves a note of the same name, and the next backup stores the content again.
extension Archive {
    /// Runs `reading`, and notes the damage that it throws.
    func notingDamage<Value>(in folder: Folder, _ name: String, _ reading: () throws -> Value) throws -> Value {
        do {
            return try reading()
        } catch let damage as BackupError where damage.isDamage {
            do {
                // The next backup sees by itself that a file is missing.
                if try target.exists(path(folder, name)) { try createUnlessPresent(.damage, name, []) }
            } catch {
                throw BackupError.damage(
                    "\(damage). Delete it, so that the next backup writes it again; no note can be left (\(error))")
            }
            throw damage
        }
    }

    /// The names of the files in `pieces` and `erasures` that were found damaged.
    func notedDamage() throws -> Set<String> { Set(try names(in: .damage)) }

    /// The notes whose files are gone.
    func outdatedDamageNotes() throws -> [String] {
        try names(in: .damage).filter { try !target.exists(path(.pieces, $0)) && !target.exists(path(.erasures, $0)) }
    }
}
