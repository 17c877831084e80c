import FoundationEssentials
import Ledger
import Security

/// The shared files that a full backup needs. They are also stored beside it, so that pruning knows them after a change of
/// the backup key.
struct BackupNeeds: Codable {
    /// The log from this file on.
    let logName: String
    /// Nil for a backup of format 1.
    let timeline: TimelineID?
    private let pieceTags: Data?

    init(_ full: FullBackup) {
        logName = full.log.lastName
        timeline = full.timeline?.id
        pieceTags = full.pieceTags
    }

    var tags: [UInt128] { StoredPieces.tags(in: pieceTags) }
}

extension Archive {
    /// Its key is no secret: the files hold only names, which a listing of the target shows too.
    private var ofNeeds: Archive { with(SealingKey(bytes: [UInt8](repeating: 0, count: 32))) }

    func recordNeeds(of full: FullBackup) throws {
        try ofNeeds.create(.needs, full.name, Array(try JSONEncoder().encode(BackupNeeds(full))))
    }

    /// Throws damage also for a backup without pieces, which has no such file.
    func needs(ofFull name: String) throws -> BackupNeeds {
        let content = try ofNeeds.read(.needs, name).content
        guard let found = try? JSONDecoder().decode(BackupNeeds.self, from: Data(content)) else {
            throw BackupError.damage("\(path(.needs, name)) is damaged: it names no files")
        }
        return found
    }
}
