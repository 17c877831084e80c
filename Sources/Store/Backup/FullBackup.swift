package import Basics
import FoundationEssentials
package import Ledger
package import LedgerStore
import Raft
package import Security
import Synchronization

/// Describes a snapshot in a backup. It is written after the snapshot's parts, so a full backup is whole or not there.
package struct FullBackup: Codable, Equatable, Sendable {
    /// When it was begun, and a random number.
    package let name: String
    /// The tables and the state are both at this entry.
    package let index: UInt64
    /// Of that entry.
    package let timeMicroseconds: Int64
    /// As `redoubt verify` would have shown it at that entry.
    package let digest: String
    /// The second node that had the same digest, if one has answered.
    package let confirmedBy: UInt64?
    package let transactions: Int
    /// With the pieces that it shares with others.
    package let bytes: Int
    /// Without them. Nil if the stored backup does not say.
    package let writtenBytes: Int?
    /// 16 bytes for each piece: see `StoredPieces`. Nil if the snapshot has the rows itself.
    let pieceTags: Data?
    let partHashes: [String]
    /// How far the log was shipped at that entry. The later entries are in the files that follow.
    package let log: ChainPosition
    let sealingKeyID: UInt32
    package let capacities: LedgerConfiguration
    /// Nil for a backup of format 1.
    let timeline: Timeline?
    /// The folder `erasures` had the erasures up to this number. Nil if the backup has no file in `privacy`.
    let erasures: UInt64?
    /// A `RecordCatalog`. Nil if the snapshot has the whole state.
    let recordCatalog: Data?
    /// The number of erasures before its entry whose customers may still be in its records.
    package let unsweptErasures: Int?
    /// 16 bytes for each note of damage that it has heeded: see `DamageNotes`.
    let heededNotes: Data?

    package var hasRecords: Bool { recordCatalog != nil }

    func records() throws -> RecordCatalog? { try recordCatalog.map { try RecordCatalog(decoding: Array($0)) } }

    /// When it was begun, by the cluster's clock.
    var beganMicroseconds: Int64 { Int64(clamping: Archive.numbers(of: name).first) }

    package func check(_ keys: KeyRing) throws(BackupError) {
        guard !keys.keyIDs.contains(KeyID(rawValue: sealingKeyID)) else { return }
        throw BackupError(
            "wrong sealing key: the payments in the backup are sealed with key \(KeyID(rawValue: sealingKeyID)), and "
                + "this is key \(keys)")
    }

    static func partName(_ number: Int, of name: String) -> String { "\(name)-\(Archive.name(UInt64(number)))" }
}

/// Takes a snapshot while it is made, and stores it in parts. Needs memory for one part, and no local disk.
package final class FullBackupWriter: Sendable {
    package let pieces: PieceWriter
    private let archive: Archive
    private let name: String
    private let partBytes: Int
    private let parts = Mutex<(open: BackupFile.Writer?, hashes: [String])>((nil, []))
    private let records = Mutex<(catalog: RecordCatalog, unsweptErasures: Int)?>(nil)

    package init(_ archive: Archive, nowMicroseconds: Int64, partBytes: Int = 4 << 20) {
        self.archive = archive
        self.partBytes = partBytes
        pieces = PieceWriter(archive, time: UInt64(nowMicroseconds))
        name = Archive.name(UInt64(nowMicroseconds), .random(in: 0...(.max)))
    }

    package func append(_ bytes: [UInt8]) throws {
        let isFull = parts.withLock { parts in
            var part =
                parts.open.take()
                ?? BackupFile.Writer(
                    name: archive.path(.parts, FullBackup.partName(parts.hashes.count, of: name)),
                    sealer: archive.sealer, timeline: archive.ownTimeline()?.id,
                    expectedBytes: partBytes + FileSystem.pieceBytes)
            part.append(bytes)
            parts.open = part
            return part.byteCount >= partBytes
        }
        if isFull { try endPart() }
    }

    /// Stores the records of the snapshot's state, as far as the target lacks them. Blocks.
    package func add(_ source: RecordSource, pace: Pace) throws {
        let catalog = try RecordBackup(source, to: pieces, pace: pace).write()
        records.withLock { $0 = (catalog, source.unsweptErasures) }
    }

    /// - Parameters:
    ///   - log: how far the log was shipped before the snapshot was begun.
    ///   - privacy: the holds and erasures at the snapshot's entry, or at a later one.
    package func finish(
        _ snapshot: LedgerSnapshot, digest: String, confirmedBy: UInt64? = nil, log: ChainPosition, sealingKeyID: KeyID,
        capacities: LedgerConfiguration, privacy: PrivacyState? = nil
    ) throws -> FullBackup {
        precondition(snapshot.header.index == snapshot.appliedIndex, "a full backup is of one entry")
        guard log.last <= snapshot.appliedIndex.rawValue else {
            throw BackupError("the backup's log reaches entry \(log.last), and this node only \(snapshot.appliedIndex)")
        }
        try endPart()
        let timeline = archive.ownTimeline()
        let privacy = timeline == nil ? nil : privacy
        if let privacy { try archive.create(.privacy, name, privacy.encoded) }
        let records = records.withLock { $0 }
        let sharedBytes = (snapshot.pieces?.totalBytes ?? 0) + (records?.catalog.byteCount ?? 0)
        let full = FullBackup(
            name: name, index: snapshot.appliedIndex.rawValue, timeMicroseconds: snapshot.header.lastEntryMicroseconds,
            digest: digest, confirmedBy: confirmedBy, transactions: snapshot.transactions,
            bytes: snapshot.byteCount + sharedBytes,
            writtenBytes: snapshot.byteCount + pieces.writtenBytes,
            pieceTags: try snapshot.pieces.map { try pieces.checkedTags(of: $0, records?.catalog) },
            partHashes: parts.withLock { $0.hashes }, log: log, sealingKeyID: sealingKeyID.rawValue,
            capacities: capacities, timeline: timeline, erasures: privacy?.erasuresBackedUp,
            recordCatalog: records.map { Data($0.catalog.encoded) }, unsweptErasures: records?.unsweptErasures,
            heededNotes: try pieces.heededNotes())
        if full.pieceTags != nil { try archive.recordNeeds(of: full) }
        try archive.create(.full, name, Array(try JSONEncoder().encode(full)))
        return full
    }

    /// Deletes the parts; the next attempt uses the pieces. Not after `finish` was tried, which may have succeeded
    /// without an answer.
    package func abandon() throws {
        for number in parts.withLock({ $0.hashes.indices }) {
            try archive.target.remove(archive.path(.parts, FullBackup.partName(number, of: name)))
        }
    }

    private func endPart() throws {
        try parts.withLock { parts in
            if var part = parts.open.take() { parts.hashes.append(try archive.create(&part)) }
        }
    }
}

extension Archive {
    /// The full backups that can be read, oldest first, and what is wrong with the others, by name.
    package typealias FullBackups = (readable: [FullBackup], unreadable: [(name: String, error: BackupError)])

    package func fullBackups(after: String = "") throws -> FullBackups {
        var (readable, unreadable): ([FullBackup], [(name: String, error: BackupError)]) = ([], [])
        for name in try names(in: .full, after: after) {
            var bytes: [UInt8]?
            do {
                bytes = try target.read(path(.full, name))
                // Retention may have deleted it meanwhile.
                guard let bytes else { continue }
                let content = try BackupFile.open(bytes, name: path(.full, name), sealer: sealer).content
                readable.append(try JSONDecoder().decode(FullBackup.self, from: Data(content)))
            } catch let error as BackupError where error.isDamage || bytes != nil {
                tryToNote(error, about: name)
                unreadable.append((name, error))
            }
        }
        return (readable.sorted { ($0.log.chain, $0.index) < ($1.log.chain, $1.index) }, unreadable)
    }

    /// Why there is no full backup to read.
    func lack(_ unreadable: [(name: String, error: BackupError)]) -> BackupError {
        unreadable.last?.error ?? BackupError("\(target) has no full backup of cluster \(clusterID)")
    }

    func part(_ number: Int, of full: FullBackup) throws -> [UInt8] {
        let name = FullBackup.partName(number, of: full.name)
        let file = try read(.parts, name)
        guard file.hash == full.partHashes[number] else {
            throw BackupError.damage("\(path(.parts, name)) is not the file that its full backup names")
        }
        return file.content
    }

    /// Nil for a backup that has no file in `privacy`.
    func privacy(of full: FullBackup) throws -> PrivacyState? {
        full.erasures == nil ? nil : try PrivacyState(decoding: try read(.privacy, full.name).content)
    }

    /// Writes the snapshot to a file.
    func download(_ full: FullBackup, to path: String) throws {
        let file = try FileWriter(path: path, bytesPerFlush: BackupFile.usualBytes)
        for number in full.partHashes.indices { try part(number, of: full).withUnsafeBytes { try file.write($0) } }
        try file.finish()
    }
}
