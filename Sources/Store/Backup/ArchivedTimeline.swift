import API
import Basics
import Ledger

/// The full backups that one `Timeline` has left in a cluster's folder.
///
/// A folder usually holds one timeline and its ancestors. Any other is foreign to the cluster. The cluster does not begin
/// to write among foreign backups and deletes nothing beside them, and a restore asks which timeline is meant.
///
/// A backup of format 1 names no timeline. Indexes only rise within one, so a chain that gives out indexes again begins
/// another. Its id is the number of that chain.
struct ArchivedTimeline: Sendable, CustomStringConvertible {
    /// Oldest first; at least one.
    fileprivate(set) var fulls: [FullBackup]

    /// Nil if all backups are of format 1.
    var named: Timeline? { fulls.last { $0.timeline != nil }?.timeline }
    var id: TimelineID { named?.id ?? TimelineID(rawValue: fulls[0].log.chain) }

    /// Whether the other timeline is this one or an ancestor.
    func includes(_ other: ArchivedTimeline) -> Bool { named?.includes(other.id) ?? (other.id == id) }

    var description: String {
        let newest = fulls[fulls.count - 1]
        return "\(id) (\(newest.transactions) payments in the full backup of "
            + "\(RFC3339.text(newest.timeMicroseconds)), and any number in the log after it)"
    }
}

extension [ArchivedTimeline] {
    /// The timelines without a descendant.
    private var tips: [ArchivedTimeline] { filter { one in !contains { $0.id != one.id && $0.includes(one) } } }

    var words: String { map(\.description).joined(separator: ", ") }

    /// Why a person must choose; nil if the timelines follow each other.
    var ambiguity: String? {
        guard tips.count > 1 else { return nil }
        return
            "the backups belong to different timelines, because the cluster was founded or recovered more than once: "
            + "\(tips.words). Restore one with --timeline, or delete one with `redoubt backup forget`"
    }

    /// - Parameter id: nil for the only timeline without a descendant.
    func chosen(_ id: TimelineID?) throws -> ArchivedTimeline {
        if id == nil, let ambiguity { throw BackupError(ambiguity) }
        guard let found = id == nil ? tips.first : first(where: { $0.id == id }) else {
            throw BackupError("the backups have no such timeline, only \(words)")
        }
        return found
    }
}

extension Archive {
    /// Oldest first.
    func timelines(of fulls: [FullBackup]) throws -> [ArchivedTimeline] {
        var found: [ArchivedTimeline] = []
        for chain in fulls.byChain {
            let next = ArchivedTimeline(fulls: chain)
            if let index = found.firstIndex(where: { $0.id == next.id }) {
                found[index].fulls += chain
            } else if let before = found.last, before.named == nil, next.named?.isUpgraded != false,
                try chain[0].index > lastIndex(of: before)
            {
                found[found.count - 1].fulls += chain
            } else {
                found.append(next)
            }
        }
        return found
    }

    private func lastIndex(of timeline: ArchivedTimeline) throws -> UInt64 {
        let newest = timeline.fulls[timeline.fulls.count - 1]
        guard let name = try lastLogName(after: newest.log) else { return newest.index }
        do {
            return max(newest.index, try logFile(named: name).end.last)
        } catch let error as BackupError where error.isDamage {
            return max(newest.index, Self.numbers(of: name).second)
        }
    }

    /// Whether the folder has backups of the writing cluster, and the foreign timelines in words.
    func ownership(of backups: FullBackups) throws -> (hasOwn: Bool, foreign: String?) {
        let own = ownTimeline()
        let mayOwnUnnamed = own?.isUpgraded ?? true
        var isOwn: [String: Bool] = [:]
        let all = try timelines(of: backups.readable)
        for found in all {
            isOwn["\(found)"] =
                found.named == nil ? mayOwnUnnamed && found.id == all.last?.id : own?.includes(found.id) == true
        }
        for (name, error) in backups.unreadable {
            var id: TimelineID?
            do {
                id = try needs(ofFull: name).timeline
            } catch let lack as BackupError where lack.isDamage {
                if error.isWithheld { isOwn["an unknown one (the target withholds its files)"] = false }
                // Other damage leaves nothing of this backup that could be restored.
                if error.isDamage { continue }
            }
            let words = "\(id?.description ?? "one without an id") (not readable with this key)"
            isOwn[words] = id.map { own?.includes($0) == true } ?? mayOwnUnnamed
        }
        let foreign = isOwn.filter { !$0.value }.keys.sorted()
        return (isOwn.values.contains(true), foreign.isEmpty ? nil : foreign.joined(separator: ", "))
    }

    /// Throws if the folder has backups, and all of them are foreign.
    package func checkIsOwn() throws {
        let (hasOwn, foreign) = try ownership(of: try fullBackups())
        guard let foreign, !hasOwn else { return }
        throw BackupError(
            "the target has the backups of another timeline of cluster \(clusterID). Restore them, delete them with "
                + "`redoubt backup forget`, or give this cluster another target. Found: \(foreign)")
    }
}
