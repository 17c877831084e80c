import Basics
import Detection
import Ledger
import LedgerStore

/// Reads the state's records in a full backup, and compares them with their digests. All calls block.
struct ArchivedRecords {
    /// So many pieces are on their way at once.
    private static let lanes = 4

    private let archive: Archive
    private let name: String
    private let catalog: RecordCatalog
    private let stored: StoredPieces

    /// Nil if the backup has no records.
    init?(of full: FullBackup, in archive: Archive) throws {
        guard let catalog = try full.records() else { return nil }
        self.archive = archive
        self.catalog = catalog
        name = archive.path(.full, full.name)
        stored = try StoredPieces(archive)
    }

    func state(of head: LedgerState.Head, in empty: Records, progress: (String) -> Void) throws -> LedgerState {
        var assembly = StateAssembly(head, from: empty)
        var estimate = Estimate(totalBytes: catalog.byteCount)
        var bytes = 0
        var lastReport = ContinuousClock.now
        for group in catalog.groups {
            try read(group.runs) { piece in
                try assembly.apply(piece)
                bytes += piece.count
                guard .now - lastReport >= .seconds(5) else { return }
                lastReport = .now
                progress("Of the state, read \(estimate.text(at: bytes))")
            }
            try check(group) { assembly.isComplete(shard: $0) }
        }
        return try assembly.finish()
    }

    /// Needs no disk.
    func check() throws {
        for group in catalog.groups {
            var tally = RecordTally()
            for run in group.changes.reversed() {
                try read([run]) { try tally.add($0, isBase: false) }
                tally.endRun()
            }
            try read([group.base]) { try tally.add($0, isBase: true) }
            try check(group) { tally.summaries[$0].hasSameRecords(as: catalog.summaries[$0]) }
        }
    }

    /// Later backups build on the same base. A note on it makes the next one write a new base.
    private func check(_ group: ShardGroup, isComplete: (Int) -> Bool) throws {
        guard let shard = group.shards.first(where: { !isComplete($0) }) else { return }
        let damage = BackupError.damage("the records of \(name) do not fit the digest of shard \(shard)")
        guard let tag = group.runs.flatMap(\.tags).first else { throw damage }
        try archive.notingDamage(in: .pieces, try stored.name(of: tag)) { throw damage }
    }

    private func read(_ runs: [ShardGroup.Run], _ take: ([UInt8]) throws -> Void) throws {
        typealias Download = Monitor<Result<[UInt8], any Error>?>
        var rest = runs.flatMap(\.tags)[...]
        var underWay: [Download] = []
        while !rest.isEmpty || !underWay.isEmpty {
            while underWay.count < Self.lanes, let tag = rest.popFirst() {
                let download = Download(nil)
                underWay.append(download)
                _ = DedicatedThread(name: "records") { [stored] in
                    let piece = Result { try stored.rows(of: tag) }
                    download.update { $0 = piece }
                }
            }
            try take(try underWay.removeFirst().wait { $0 }.get())
        }
    }
}
