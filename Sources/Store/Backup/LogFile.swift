import Basics
package import Ledger
package import Raft
package import RaftLog
import Security

/// Committed entries in a backup. The files form a chain: each begins where the one before ends, and names its hash.
struct LogFile {
    let previousHash: String
    /// When the file was written, by the cluster's clock. Nil for a file of format 1.
    let writtenMicroseconds: Int64?
    let entries: [LogEntry]
    /// Where the chain is after this file.
    let end: ChainPosition
}

extension Archive {
    /// Begins a chain with the entry after `index`. It is of use from the next full backup on.
    package func newChain(after index: LogIndex, replacing old: ChainPosition?, nowMicroseconds: Int64) -> ChainPosition
    {
        ChainPosition(
            chain: max(UInt64(nowMicroseconds), (old?.chain ?? 0) + 1), keyID: keyID.rawValue, first: 0,
            last: index.rawValue, hash: "", timeMicroseconds: nowMicroseconds)
    }

    /// A time for `newChain` that sorts after the chains in the target, also after one that a wrong clock has begun.
    package func timeForNewChain(nowMicroseconds now: Int64) throws -> Int64 {
        let last = try names(in: .log, after: Self.name(UInt64(now)), before: Self.name(1 << 62)).last
        return last.map { Int64(Self.numbers(of: $0).first) + 1 } ?? now
    }

    /// Appends the entries that follow `position` to its chain, and returns where that ends then. Throws damage if the
    /// chain can't go on.
    ///
    /// A leader may have written the next file without noting it, or may write it right now. Its name depends on its first
    /// entry alone, so one file wins, and the chain goes on where that one ends.
    package func ship(
        _ entries: [LogEntry], after position: ChainPosition, nowMicroseconds: Int64 = wallClockMicroseconds()
    ) throws -> ChainPosition {
        precondition(entries.first?.index.rawValue == position.last + 1, "a file begins where its chain ends")
        try checkEnd(at: position)
        // Some S3 servers overwrite a file though they are asked not to.
        if try target.exists(path(.log, position.nextName)) { return try adopt(entries, after: position) }
        // A node that is far behind must not write what has been merged.
        if position.timeMicroseconds < nowMicroseconds - Self.mergeAgeMicroseconds / 2,
            try logBytes(named: position.nextName) != nil
        {
            return try adopt(entries, after: position)
        }
        let time = entries.reversed().lazy.compactMap(\.timeMicroseconds).first ?? position.timeMicroseconds
        var content = ByteWriter(reservingCapacity: entries.reduce(128) { $0 + 13 + $1.payload.count })
        content.writeString(position.hash)
        content.write(time)
        let timeline = ownTimeline()?.id
        if timeline != nil { content.write(nowMicroseconds) }
        for entry in entries {
            content.write(entry.term.rawValue)
            content.write(entry.kind.rawValue)
            content.writeBlock(entry.payload)
        }
        var file = BackupFile.Writer(
            name: path(.log, position.nextName), sealer: sealer, timeline: timeline, expectedBytes: content.bytes.count)
        file.append(content.bytes)
        do {
            return ChainPosition(
                chain: position.chain, keyID: keyID.rawValue, first: position.last + 1,
                last: position.last + UInt64(entries.count), hash: try create(&file), timeMicroseconds: time)
        } catch {
            guard (try? target.exists(path(.log, position.nextName))) == true else { throw error }
            return try adopt(entries, after: position)
        }
    }

    /// Goes on after the file that another node has written, if that has the same entries.
    private func adopt(_ entries: [LogEntry], after position: ChainPosition) throws -> ChainPosition {
        let file = try logFile(after: position)
        guard zip(file.entries, entries).allSatisfy({ $0 == $1 }) else {
            throw BackupError.damage("\(path(.log, position.nextName)) has other entries than this node's log")
        }
        return file.end
    }

    /// Throws damage if the chain is not in this target, or has another key.
    package func checkEnd(at position: ChainPosition) throws {
        guard position.keyID == keyID.rawValue else {
            throw BackupError.damage(
                "the log was shipped with backup key \(KeyID(rawValue: position.keyID)), and this node has key \(keyID)"
            )
        }
        try checkPresence(of: position)
    }

    /// Throws damage if the chain is not in this target.
    package func checkPresence(of position: ChainPosition) throws {
        let path = path(.log, position.lastName)
        guard try target.exists(path) || position.isEmpty else {
            throw BackupError.damage(
                "\(target) lacks \(path): is it mounted, and the same on all nodes? If it is a new target, run "
                    + "`redoubt backup now`")
        }
    }

    func logFile(after position: ChainPosition) throws -> LogFile {
        let file = try logFile(named: position.nextName)
        guard file.previousHash == position.hash else {
            throw BackupError.damage("\(path(.log, position.nextName)) does not follow the file before it")
        }
        return file
    }

    func logFile(named name: String) throws -> LogFile {
        let file = try read(.log, name)
        let (chain, first) = Self.numbers(of: name)
        return try file.content.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            let (previousHash, time) = (try reader.readString(), try reader.read(Int64.self))
            let written = file.timeline == nil ? nil : try reader.read(Int64.self)
            var entries: [LogEntry] = []
            repeat {
                let term = Term(try reader.read())
                guard let kind = EntryKind(rawValue: try reader.read()) else {
                    throw BackupError("\(path(.log, name)) has a kind of entry that this program does not know")
                }
                let index = LogIndex(first).advanced(by: entries.count)
                entries.append(LogEntry(index: index, term: term, kind: kind, payload: Array(try reader.readBlock())))
            } while !reader.isAtEnd
            let end = ChainPosition(
                chain: chain, keyID: keyID.rawValue, first: first, last: first + UInt64(entries.count - 1),
                hash: file.hash, timeMicroseconds: time)
            return LogFile(previousHash: previousHash, writtenMicroseconds: written, entries: entries, end: end)
        }
    }

    /// The name of the chain's last file; nil if it has none after `position`.
    func lastLogName(after position: ChainPosition) throws -> String? {
        try names(in: .log, after: position.lastName, before: Self.name(position.chain + 1)).last
    }
}

extension ChainPosition {
    var lastName: String { Archive.name(chain, first) }
    var nextName: String { Archive.name(chain, last + 1) }
}

extension LogEntry {
    /// Nil for the entries of consensus, which have none.
    package var timeMicroseconds: Int64? { kind == .command ? Command.head(of: payload)?.timeMicroseconds : nil }
    package var isVerification: Bool { kind == .command && Command.head(of: payload)?.isVerification == true }
}
