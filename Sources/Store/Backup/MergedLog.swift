import Basics
import FoundationEssentials
import Ledger

/// Small log files are packed into larger ones, byte for byte, so the chain of hashes stays as it is. A merged file has the
/// name of the last file in it. It is written before they are deleted.
extension Archive {
    /// Only what is older is merged.
    static let mergeAgeMicroseconds: Int64 = 600_000_000
    private static let smallBytes = 1 << 20
    /// Fewer files are not worth it.
    private static let leastMerged = 4

    /// Merges the small files between the last two full backups that are old enough.
    package func mergeLog(nowMicroseconds now: Int64) throws {
        let old = try fullBackups().readable.filter { $0.beganMicroseconds < now - Self.mergeAgeMicroseconds }
        // The log is merged only between two backups that have pieces and are of the same chain.
        guard let last = old.last, last.pieceTags != nil, let before = old.dropLast().last, before.pieceTags != nil,
            before.log.chain == last.log.chain, !before.log.isEmpty
        else { return }
        let start = Self.name(before.log.chain, before.log.first - 1)
        let done = try names(in: .merged, after: start).last ?? start
        var (packed, content) = ([String](), ByteWriter())
        func flush() throws {
            defer { (packed, content) = ([], ByteWriter()) }
            guard packed.count >= Self.leastMerged, let name = packed.last else { return }
            try create(.merged, name, content.bytes)
            // The only other copy goes next.
            guard try read(.merged, name).content == content.bytes else {
                throw BackupError("\(path(.merged, name)) is not what was written")
            }
            for name in packed { try target.remove(path(.log, name)) }
        }
        for name in try names(in: .log, after: done, before: last.log.lastName) {
            // Another node is at work here.
            guard let bytes = try target.read(path(.log, name)) else { return }
            guard bytes.count < Self.smallBytes else { continue }
            _ = try BackupFile.open(bytes, name: path(.log, name), sealer: sealer)
            packed.append(name)
            content.writeString(name)
            content.writeBlock(bytes)
            if content.bytes.count >= BackupFile.usualBytes { try flush() }
        }
        try flush()
    }

    /// A log file as it was written, wherever it is now.
    func logBytes(named name: String) throws -> [UInt8]? {
        if let bytes = try lastMerged.withLock({ $0[name] }) ?? target.read(path(.log, name)) { return bytes }
        let (chain, first) = Self.numbers(of: name)
        // Two nodes may have merged at once, with different ends.
        for merged in try names(in: .merged, after: Self.name(chain, first &- 1), before: Self.name(chain + 1)).prefix(
            2)
        {
            if let bytes = try files(inMerged: merged)[name] { return bytes }
        }
        return nil
    }

    /// The names of log files, also of merged ones. `onDamage` hears of merged files that can't be read.
    func logNames(
        after: String, before: String? = nil, onDamage: (BackupError) -> Void
    ) throws -> [String] {
        var all = Set(try names(in: .log, after: after, before: before))
        for merged in try names(in: .merged, after: after, before: before) {
            do {
                all.formUnion(try files(inMerged: merged).keys.filter { $0 > after })
            } catch let error as BackupError where error.isDamage {
                onDamage(error)
            }
        }
        return all.sorted()
    }

    private func files(inMerged name: String) throws -> [String: [UInt8]] {
        var files: [String: [UInt8]] = [:]
        try read(.merged, name).content.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            while !reader.isAtEnd {
                let inner = try reader.readString()
                files[inner] = [UInt8](try reader.readBlock())
            }
        }
        lastMerged.withLock { $0 = files }
        return files
    }
}
