import Basics
package import Ledger
package import Raft
package import Security

/// The backups of one cluster in a target. All calls block. docs/internals/backups.md describes the files.
package struct Archive: Sendable {
    enum Folder: String, CaseIterable {
        case full, parts, log, digests, erasures, pieces, merged, needs, privacy, damage

        /// A name is two or three numbers.
        fileprivate var nameLengths: [Int] {
            switch self {
            case .parts, .pieces: [62]
            case .damage: [41, 62]
            default: [41]
            }
        }
    }

    package let target: any BackupTarget
    package let clusterID: String
    /// The timeline of the cluster that writes. It is nil while the node knows none.
    package var ownTimeline: @Sendable () -> Timeline? = { nil }
    /// The timeline that a person wants restored. Nil: the only one that has no descendant.
    package var chosenTimeline: TimelineID?
    private(set) var sealer: Sealer
    /// The log files in the merged file that was read last.
    let lastMerged = Monitor<[String: [UInt8]]>([:])

    package init(target: any BackupTarget, clusterID: String, key: SealingKey) {
        self.target = target
        self.clusterID = clusterID
        sealer = Sealer(key: key)
    }

    package var keyID: KeyID { sealer.keyID }

    /// For the files that must outlive a change of the backup key.
    func with(_ key: SealingKey) -> Archive {
        var other = self
        other.sealer = Sealer(key: key)
        return other
    }

    /// The clusters that have a full backup there.
    package static func clusters(in target: any BackupTarget) throws -> [String] {
        try target.names(in: "").filter { try $0.wholeMatch(of: /[a-z0-9-]+/) != nil && exists(of: $0, in: target) }
    }

    package static func exists(of clusterID: String, in target: any BackupTarget) throws -> Bool {
        try !target.names(in: "\(clusterID)/\(Folder.full)").isEmpty
    }

    // MARK: Files

    func path(_ folder: Folder, _ name: String) -> String { "\(clusterID)/\(folder)/\(name)" }

    /// Without what other programs have put there.
    func names(in folder: Folder, after: String = "", before: String? = nil) throws -> [String] {
        try target.names(in: "\(clusterID)/\(folder)", after: after, before: before).filter { name in
            folder.nameLengths.contains(name.utf8.count)
                && name.utf8.allSatisfy { $0 == 0x2D || $0 &- 0x30 < 10 }
        }
    }

    /// Names are numbers, written so that they sort as text does.
    static func name(_ numbers: UInt64...) -> String {
        numbers.map { String(repeating: "0", count: 20 - "\($0)".count) + "\($0)" }.joined(separator: "-")
    }

    static func numbers(of name: String) -> (first: UInt64, second: UInt64) {
        (UInt64(name.prefix(20)) ?? 0, UInt64(name.dropFirst(21).prefix(20)) ?? 0)
    }

    /// Returns the file's hash.
    @discardableResult
    func create(_ folder: Folder, _ name: String, _ content: [UInt8]) throws -> String {
        var writer = BackupFile.Writer(
            name: path(folder, name), sealer: sealer, timeline: ownTimeline()?.id, expectedBytes: content.count)
        writer.append(content)
        return try create(&writer)
    }

    /// For a file that another node may write too.
    func createUnlessPresent(_ folder: Folder, _ name: String, _ content: [UInt8]) throws {
        if try !target.exists(path(folder, name)) { try create(folder, name, content) }
    }

    func create(_ writer: inout BackupFile.Writer) throws -> String {
        let (bytes, hash) = writer.finish()
        try target.create(writer.name, bytes)
        return hash
    }

    func read(_ folder: Folder, _ name: String) throws -> BackupFile.Opened {
        let path = path(folder, name)
        // Pruning may have deleted it, so that leaves no note.
        guard let bytes = try folder == .log ? logBytes(named: name) : target.read(path) else {
            throw BackupError.damage("\(path) is missing")
        }
        do {
            return try BackupFile.open(bytes, name: path, sealer: sealer)
        } catch let error as BackupError {
            tryToNote(error, about: name)
            throw error
        }
    }

    // MARK: Digests

    /// Keeps the digest that a node had at an entry, for restores to compare theirs with.
    package func record(digest: String, at index: LogIndex, chain: UInt64) throws {
        try createUnlessPresent(.digests, Self.name(chain, index.rawValue), Array(digest.utf8))
    }

    /// The last one that was recorded between two entries, if any.
    func lastDigest(after: LogIndex, through: LogIndex, chain: UInt64) throws -> (index: LogIndex, digest: String)? {
        try names(
            in: .digests, after: Self.name(chain, after.rawValue), before: Self.name(chain, through.next.rawValue)
        )
        .last.map { name in
            (LogIndex(Self.numbers(of: name).second), String(decoding: try read(.digests, name).content, as: UTF8.self))
        }
    }
}
