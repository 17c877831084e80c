import Basics
import FoundationEssentials
package import LedgerStore
import Security
import Synchronization

/// The files of pieces in a target, as one listing has shown them. Many full backups refer to one file.
///
/// A file's name is the time at which its full backup began, and the piece's tag: a hash of its digest and of the
/// backup key's id. Full backups name only tags, so a piece that is written again also repairs the older ones.
struct StoredPieces: Sendable {
    private let archive: Archive
    /// The newest file of each tag.
    let newest: [UInt128: String]
    /// All files of each tag, oldest first. They are listed again if one has vanished.
    private let copies: Monitor<[UInt128: [String]]>

    init(_ archive: Archive) throws {
        let listed = try Self.list(archive)
        self.archive = archive
        newest = listed.compactMapValues { $0.last }
        copies = Monitor(listed)
    }

    private static func list(_ archive: Archive) throws -> [UInt128: [String]] {
        Dictionary(grouping: try archive.names(in: .pieces), by: { tag(ofFile: $0) })
    }

    static func tags(in data: Data?) -> [UInt128] {
        let bytes = [UInt8](data ?? Data())
        return stride(from: 0, to: bytes.count, by: 16).map { UInt128(digits: bytes[$0...].prefix(16)) }
    }

    static func tag(ofFile name: String) -> UInt128 {
        let (high, low) = Archive.numbers(of: String(name.dropFirst(21)))
        return UInt128(high) << 64 | UInt128(low)
    }

    static func name(of tag: UInt128, time: UInt64) -> String { "\(Archive.name(time))-\(nameEnd(tag))" }

    private static func nameEnd(_ tag: UInt128) -> String {
        Archive.name(UInt64(tag >> 64), UInt64(truncatingIfNeeded: tag))
    }

    func name(of tag: UInt128) throws -> String {
        guard let name = newest[tag] else {
            throw BackupError.damage("\(archive.path(.pieces, "*-" + Self.nameEnd(tag))) is missing")
        }
        return name
    }

    /// From the newest file that is sound. A `PieceRenewal` may have replaced the listed one.
    func rows(of tag: UInt128) throws -> [UInt8] {
        let file = try copies.withLock({ $0[tag]?.last }) ?? name(of: tag)
        do {
            return try checkedRows(in: file)
        } catch let damage as BackupError where damage.isDamage {
            if try !archive.target.exists(archive.path(.pieces, file)) {
                let listed = try Self.list(archive)
                copies.withLock { $0 = listed }
            }
            let files: [String] = copies.withLock { $0[tag] ?? [] }
            for other in files.reversed() where other != file {
                do { return try checkedRows(in: other) } catch let error as BackupError where error.isDamage {
                    continue
                }
            }
            throw damage
        }
    }

    private func checkedRows(in file: String) throws -> [UInt8] {
        try archive.notingDamage(in: .pieces, file) {
            let rows = try archive.read(.pieces, file).content
            guard archive.tag(of: "\(SHA256Digest(of: rows))") == Self.tag(ofFile: file) else {
                throw BackupError.damage("\(archive.path(.pieces, file)) is not the piece that its name says")
            }
            return rows
        }
    }
}

extension Archive {
    func tag(of digest: String) -> UInt128 {
        UInt128(digits: SHA256Digest(of: Array("\(keyID) \(digest)".utf8)).bytes.prefix(16))
    }

    func tags(of pieces: [PieceSummary], _ records: RecordCatalog?) -> [UInt128] {
        pieces.withRows.map { tag(of: $0.digest) } + (records?.tags ?? [])
    }

    /// When the newest full backup up to a time began. Pruning leaves later pieces alone, because a backup may be under way.
    static func lastBegin(among fullNames: [String], upTo now: UInt64) -> UInt64 {
        fullNames.map { numbers(of: $0).first }.filter { $0 <= now }.max() ?? 0
    }

    /// Fills the folder beside a snapshot that has been downloaded.
    func downloadPieces(ofSnapshot path: String, progress: (String) -> Void) throws {
        guard let pieces = try LedgerSnapshot.load(path: path, clusterID: clusterID).pieces else { return }
        let (stored, folder) = (try StoredPieces(self), PieceFolder(ofSnapshot: path))
        var (estimate, seconds) = (Estimate(totalBytes: pieces.totalBytes), 0)
        folder.remove(except: pieces)
        try folder.gather(pieces) { bytes in
            let text = estimate.text(at: bytes)
            seconds += 1
            if seconds.isMultiple(of: 5) { progress("Read \(text)") }
        } fetch: { summary in
            try stored.rows(of: tag(of: summary.digest))
        }
    }
}

extension FullBackup {
    /// Those of the pieces that it refers to.
    var tags: [UInt128] { StoredPieces.tags(in: pieceTags) }
}

extension UInt128 {
    /// The lowest byte comes first.
    fileprivate init(digits: ArraySlice<UInt8>) {
        var number: UInt128 = 0
        for byte in digits.reversed() { number = number << 8 | UInt128(byte) }
        self = number
    }
}

/// Stores the pieces of one full backup that the target lacks.
package final class PieceWriter: PieceSink {
    /// Their tags fill a file.
    private static let mostPieces = 3_000_000
    /// Further notes count as new for the next backup.
    private static let mostNotes = 100_000

    let archive: Archive
    let time: UInt64
    private let written = Mutex(0)
    /// What it knew of damage before it trusted any piece.
    private let firstStock = Mutex<(notes: Set<String>, readsAll: Bool)?>(nil)

    init(_ archive: Archive, time: UInt64) {
        self.archive = archive
        self.time = time
    }

    var writtenBytes: Int { written.withLock { $0 } }

    /// For the `FullBackup`. A backup that has read all pieces has also repaired the damage that it found on the way.
    func heededNotes() throws -> Data? {
        guard let first = firstStock.withLock({ $0 }), !first.notes.isEmpty else { return nil }
        let notes = first.readsAll ? try archive.notedDamage() : first.notes
        var tags = ByteWriter(reservingCapacity: 16 * min(notes.count, Self.mostNotes))
        for name in notes.sorted().prefix(Self.mostNotes) { tags.write(archive.tag(of: name)) }
        return Data(tags.bytes)
    }

    func stock() throws -> PieceStock {
        let stock = try PieceStock(archive, time: time)
        firstStock.withLock { if $0 == nil { $0 = (stock.noted, stock.hasNewDamage) } }
        return stock
    }

    package func lacking(among pieces: [PieceSummary]) throws -> [PieceSummary] {
        guard pieces.count <= Self.mostPieces else {
            throw BackupError("the tables have \(pieces.count) pieces, and a backup holds \(Self.mostPieces)")
        }
        let tags = pieces.map { archive.tag(of: $0.digest) }
        let usable = try stock().usable(among: tags)
        return pieces.indices.filter { !usable.contains(tags[$0]) }.map { pieces[$0] }
    }

    package func add(_ rows: [UInt8], as summary: PieceSummary) throws {
        try add(rows, tag: archive.tag(of: summary.digest))
    }

    func add(_ content: [UInt8], tag: UInt128) throws {
        try archive.create(.pieces, StoredPieces.name(of: tag, time: time), content)
        written.withLock { $0 += content.count }
    }

    /// For the `FullBackup`. Throws if one of the files has vanished meanwhile.
    func checkedTags(of pieces: [PieceSummary], _ records: RecordCatalog?) throws -> Data {
        let stored = try StoredPieces(archive)
        var tags = ByteWriter(reservingCapacity: 16 * pieces.count)
        for tag in archive.tags(of: pieces, records) {
            _ = try stored.name(of: tag)
            tags.write(tag)
        }
        return Data(tags.bytes)
    }
}
