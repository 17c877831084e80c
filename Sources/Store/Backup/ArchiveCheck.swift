import Basics
import Detection
import Ledger
import LedgerStore
import Raft
import RaftLog
package import Security

/// Reads every file of a cluster's backups, and names each one that is damaged or missing.
package struct ArchiveCheck: Encodable, Sendable {
    /// What it takes to look into the files too.
    package struct Blocks: Sendable {
        let keys: KeyRing
        /// Each snapshot is written there for a while.
        let snapshotPath: String

        package init(keys: KeyRing, snapshotPath: String) {
            self.keys = keys
            self.snapshotPath = snapshotPath
        }
    }

    package let cluster: String
    package private(set) var fullBackups = 0
    package private(set) var logFiles = 0
    package private(set) var faults: [String] = []

    /// Blocks. Throws if the target can't be read, or a key is wrong.
    package init(_ archive: Archive, blocks: Blocks?) throws {
        let (readable, unreadable) = try archive.fullBackups()
        guard !readable.isEmpty || unreadable.contains(where: \.error.isDamage) else { throw archive.lack(unreadable) }
        cluster = archive.clusterID
        faults = unreadable.map { "\($0.error)" }
        if let ambiguity = try archive.timelines(of: readable).ambiguity { faults.append(ambiguity) }
        let stored = try StoredPieces(archive)
        // A check needs no write access. It names the piece below in any case.
        if let last = readable.last { try? archive.noteMissingPiece(of: last, in: stored) }
        // Each piece is read once, and named once.
        var (sound, named): (Set<UInt128>, Set<UInt128>) = ([], [])
        for full in readable {
            let before = (faults, named)
            for tag in full.tags where !sound.contains(tag) && !named.contains(tag) {
                let count = faults.count
                try noteDamage { _ = try stored.rows(of: tag) }
                if faults.count == count { sound.insert(tag) } else { named.insert(tag) }
            }
            if full.pieceTags != nil { try noteDamage { _ = try archive.needs(ofFull: full.name) } }
            try noteDamage { _ = try archive.privacy(of: full) }
            if let fork = ForkDetector.fork(before: full, among: readable) { faults.append(fork) }
            // Those from before a change of the sealing key are checked as files.
            if let blocks, full == readable.last || (try? full.check(blocks.keys)) != nil {
                try noteDamage { try Self.readBlocks(of: full, archive, blocks) }
            } else {
                for number in full.partHashes.indices { try noteDamage { _ = try archive.part(number, of: full) } }
            }
            // This reads all records once more. Earlier backups share most of their pieces with the last one.
            if blocks != nil, full == readable.last, named.isDisjoint(with: full.tags) {
                try noteDamage { try ArchivedRecords(of: full, in: archive)?.check() }
            }
            // Retention may have deleted it meanwhile.
            if try archive.target.exists(archive.path(.full, full.name)) {
                fullBackups += 1
            } else {
                (faults, named) = before
            }
        }
        faults += try archive.erasureFaults(for: readable, keys: blocks?.keys)
        for var chain in readable.byChain {
            let before = (faults, logFiles)
            while !chain.isEmpty {
                try checkLog(of: chain, archive, readsEntries: blocks != nil)
                if try archive.target.exists(archive.path(.full, chain.removeFirst().name)) { break }
                (faults, logFiles) = before
            }
        }
    }

    private mutating func checkLog(of chain: [FullBackup], _ archive: Archive, readsEntries: Bool) throws {
        let (start, end) = (chain[0].log, Archive.name(chain[0].log.chain + 1))
        // Nil after a file that can't be read.
        var position: ChainPosition? = start
        let names = try archive.logNames(after: start.lastName, before: end) { faults.append("\($0)") }
        var forks = ForkDetector()
        for name in names {
            let expected = position.take()
            if expected?.nextName != name { forks = ForkDetector() }
            if let next = expected?.nextName, next < name { faults.append("\(archive.path(.log, next)) is missing") }
            logFiles += 1
            try noteDamage {
                let file =
                    if let expected, expected.nextName == name {
                        try archive.logFile(after: expected)
                    } else {
                        try archive.logFile(named: name)
                    }
                position = file.end
                if let fork = file.entries.compactMap({ forks.fork(at: $0) }).first { throw BackupError.damage(fork) }
                for entry in file.entries where readsEntries && entry.kind == .command {
                    do throws(MalformedBytes) { _ = try Command.decode(entry.payload) } catch {
                        throw BackupError.damage("\(archive.path(.log, name)): entry \(entry.index): \(error)")
                    }
                }
            }
        }
        if let position, chain.contains(where: { $0.log.last > position.last }) {
            faults.append("\(archive.path(.log, position.nextName)) is missing")
        }
        for name in try archive.names(in: .digests, after: start.lastName, before: end) {
            try noteDamage { _ = try archive.read(.digests, name) }
        }
    }

    private static func readBlocks(of full: FullBackup, _ archive: Archive, _ blocks: Blocks) throws {
        try full.check(blocks.keys)
        defer { try? FileSystem.remove(blocks.snapshotPath) }
        try archive.download(full, to: blocks.snapshotPath)
        do {
            let snapshot = try LedgerSnapshot.load(path: blocks.snapshotPath, clusterID: archive.clusterID)
            let records = try full.records()
            guard archive.tags(of: snapshot.pieces ?? [], records) == full.tags else {
                throw BackupError("it lists other pieces")
            }
            if let records {
                let head = try LedgerState.Head(decoding: snapshot.checkpoint.state, configuration: full.capacities)
                guard head.summaries == records.summaries else { throw BackupError("it has other records") }
            } else {
                _ = try LedgerState(decoding: snapshot.checkpoint.state, configuration: full.capacities)
            }
        } catch {
            throw BackupError.damage("the snapshot of \(archive.path(.full, full.name)) can't be used: \(error)")
        }
    }

    private mutating func noteDamage(_ check: () throws -> Void) throws {
        do { try check() } catch let error as BackupError where error.isDamage { faults.append("\(error)") }
    }
}

extension [FullBackup] {
    var byChain: [[FullBackup]] { Dictionary(grouping: self, by: \.log.chain).sorted { $0.key < $1.key }.map(\.value) }
}
