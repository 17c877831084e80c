import Basics
package import Ledger
package import Security

/// Files of a backup never change, so they keep what was erased after them. The erasures are stored beside them, and a
/// restore repeats those that its entry comes before. Their key is not the backup's, which may change in between.
extension Archive {
    private func ofErasures(_ keys: KeyRing) -> Archive {
        Archive(target: target, clusterID: clusterID, key: keys.erasureKey)
    }

    package func record(_ erasure: Erasure, keys: KeyRing) throws {
        let name = Self.name(erasure.number, erasure.request)
        guard try !target.exists(path(.erasures, name)) else { return }
        try ofErasures(keys).create(.erasures, name, erasure.encoded)
    }

    /// Those with higher numbers, oldest first. Throws at a file that can't be read.
    func erasures(after number: UInt64, keys: KeyRing) throws -> [Erasure] {
        let archive = ofErasures(keys)
        return try names(in: .erasures, after: Self.name(number + 1)).map { name in
            do {
                return try archive.read(.erasures, name).content.withUnsafeBytes { bytes in
                    var reader = ByteReader(bytes)
                    return try Erasure(from: &reader)
                }
            } catch let error as BackupError where error.isDamage {
                throw BackupError.damage(
                    "\(error). To restore without it, delete the file and erase that customer again")
            }
        }
    }
}
