package import Ledger

/// Deletes the backups of one timeline, because a person has chosen so. All calls block.
package struct TimelineRemoval: Sendable {
    /// The timeline in words.
    package let description: String
    private let archive: Archive
    /// The names of its full backups, each with its chain. Those of an earlier key are among them.
    private var fulls: [String: UInt64] = [:]
    /// The timelines whose erasures go too; nil for files that name none. A restore would take them for the erasures of
    /// a descendant, and repeat them.
    private var writers: Set<TimelineID?>

    /// Deletes nothing yet.
    package init(_ archive: Archive, timeline id: TimelineID) throws {
        let (readable, unreadable) = try archive.fullBackups()
        let all = try archive.timelines(of: readable)
        let found = all.first { $0.id == id }
        self.archive = archive
        description = found?.description ?? "\(id) (not readable with this key)"
        writers = found?.writers ?? [id]
        for other in all where other.id != id { writers.subtract(other.writers) }
        for full in found?.fulls ?? [] { fulls[full.name] = full.log.chain }
        for (name, _) in unreadable {
            do {
                let needs = try archive.needs(ofFull: name)
                if needs.timeline == id { fulls[name] = Archive.numbers(of: needs.logName).first }
            } catch let error as BackupError where error.isDamage {
                continue
            }
        }
        guard !fulls.isEmpty else {
            throw BackupError("the backups have no timeline \(id): see `redoubt backup list`")
        }
    }

    package var fullBackups: Int { fulls.count }

    /// Leaves the pieces, which other timelines may share, to the next pruning. The files that name the timeline go last,
    /// so that it is found again after an interruption.
    package func run() throws {
        for chain in Set(fulls.values) {
            for folder in [Archive.Folder.log, .merged, .digests] {
                try remove(in: folder, startingWith: Archive.name(chain))
            }
        }
        for path in try erasurePaths() { try archive.target.remove(path) }
        for folder in [Archive.Folder.parts, .privacy, .full, .needs] {
            for name in fulls.keys { try remove(in: folder, startingWith: name) }
        }
    }

    /// The files of the erasures that go with the timeline.
    package func erasurePaths() throws -> [String] {
        try archive.names(in: .erasures).map { archive.path(.erasures, $0) }.filter { path in
            try archive.target.read(path).map { writers.contains(BackupFile.timeline(of: $0)) } ?? false
        }
    }

    private func remove(in folder: Archive.Folder, startingWith prefix: String) throws {
        for name in try archive.names(in: folder) where name.hasPrefix(prefix) {
            try archive.target.remove(archive.path(folder, name))
        }
    }
}

extension ArchivedTimeline {
    /// What the files of this timeline and its ancestors name as theirs.
    fileprivate var writers: Set<TimelineID?> {
        guard let named else { return [nil] }
        let ids: [TimelineID?] = [named.id] + named.ancestors.map(\.id)
        return Set(named.isUpgraded ? ids + [nil] : ids)
    }
}
