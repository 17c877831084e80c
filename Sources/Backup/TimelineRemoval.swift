package import Ledger

/// Deletes the backups of one timeline, because a person has chosen so. All calls block.
package struct TimelineRemoval: Sendable {
    package let timeline: ArchivedTimeline
    private let archive: Archive

    /// Deletes nothing yet.
    package init(_ archive: Archive, timeline id: TimelineID) throws {
        let (readable, unreadable) = try archive.fullBackups()
        guard !readable.isEmpty else { throw archive.lack(unreadable) }
        self.archive = archive
        timeline = try archive.timelines(of: readable).chosen(id)
    }

    package var fullBackups: Int { timeline.fulls.count }

    /// Leaves the pieces, which other timelines may share, to the next pruning. The files in `full` go last, so that the
    /// timeline is found again after an interruption.
    package func run() throws {
        for chain in Set(timeline.fulls.map(\.log.chain)) {
            for folder in [Archive.Folder.log, .merged, .digests] {
                try remove(in: folder, startingWith: Archive.name(chain))
            }
        }
        try removeErasures()
        for folder in [Archive.Folder.parts, .privacy, .needs, .full] {
            for full in timeline.fulls { try remove(in: folder, startingWith: full.name) }
        }
    }

    /// They stay if a related timeline does, because a restore of that one may have to repeat them.
    private func removeErasures() throws {
        guard let named = timeline.named else { return }
        let others = try archive.fullBackups().readable.compactMap(\.timeline).filter { $0.id != named.id }
        guard !others.contains(where: { $0.root == named.root }) else { return }
        for name in try archive.names(in: .erasures) {
            let path = archive.path(.erasures, name)
            if let id = try archive.target.read(path).flatMap(BackupFile.timeline), named.includes(id) {
                try archive.target.remove(path)
            }
        }
    }

    private func remove(in folder: Archive.Folder, startingWith prefix: String) throws {
        for name in try archive.names(in: folder) where name.hasPrefix(prefix) {
            try archive.target.remove(archive.path(folder, name))
        }
    }
}
