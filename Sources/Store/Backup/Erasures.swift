import Basics
package import Ledger
package import Security

/// Files of a backup never change, so they keep what was erased after them. The erasures are stored beside them, and a
/// restore repeats those that its entry comes before. Their key is not the backup's, which may change in between.
extension Archive {
    package func record(_ erasure: Erasure, keys: KeyRing) throws {
        try with(keys.erasureKey)
            .createUnlessPresent(.erasures, Self.name(erasure.number, erasure.request), erasure.encoded)
    }

    /// Stores the erasures again that a restore may need, and whose files are missing or noted as damaged.
    package func healErasures(of privacy: PrivacyState, keys: KeyRing) throws {
        guard privacy.erasureCount > 0, let oldest = try fullBackups().readable.first else { return }
        let damaged = try notedDamage()
        let present = Set(try names(in: .erasures))
        for erasure in privacy.erasures {
            guard erasure.number > oldest.erasures ?? 0, erasure.number <= privacy.erasuresBackedUp else { continue }
            // A damaged file keeps its name, so the copy takes the next one.
            var copy = erasure.request
            while damaged.contains(Self.name(erasure.number, copy)) { copy &+= 1 }
            let name = Self.name(erasure.number, copy)
            if !present.contains(name) { try with(keys.erasureKey).create(.erasures, name, erasure.encoded) }
        }
    }

    /// Nil if the file's timeline is not wanted. Without keys it only checks the file's hash, and returns nil too.
    func erasure(named name: String, keys: KeyRing?, isWanted: (TimelineID?) -> Bool) throws -> Erasure? {
        try notingDamage(in: .erasures, name) {
            let path = path(.erasures, name)
            guard let bytes = try target.read(path) else { throw BackupError.damage("\(path) is missing") }
            try BackupFile.checkHash(of: bytes, name: path)
            guard let keys, isWanted(BackupFile.timeline(of: bytes)) else { return nil }
            let file = try BackupFile.open(bytes, name: path, sealer: with(keys.erasureKey).sealer)
            return try Erasure(decoding: file.content)
        }
    }

    /// The erasures that a restore of one of these full backups needs, and that have no sound file.
    func erasureFaults(for fulls: [FullBackup], keys: KeyRing?) throws -> [String] {
        let files = Dictionary(grouping: try names(in: .erasures)) { Self.numbers(of: $0).first }
        // A backup whose `erasures` is nil does not list them, so only a gap between two files shows.
        let first = fulls.first?.erasures.map { $0 + 1 } ?? files.keys.min() ?? 1
        var last = fulls.compactMap(\.erasures).max() ?? 0
        var faults: [String] = []
        for (number, copies) in files.sorted(by: { $0.key < $1.key }) where number >= first {
            var damage: [String] = []
            for name in copies {
                do {
                    _ = try erasure(named: name, keys: keys) { _ in true }
                    last = max(last, number)
                } catch let error as BackupError where error.isDamage {
                    damage.append("\(error)")
                }
            }
            if damage.count == copies.count { faults += damage }
        }
        let missing = stride(from: first, through: last, by: 1).lazy.filter { files[$0] == nil }
        return faults
            + missing.prefix(PrivacyState.erasuresKept).map { "\(path(.erasures, Self.name($0)))-* is missing" }
    }
}
