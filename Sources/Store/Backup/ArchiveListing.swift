import API
import Basics
import Ledger

/// What a cluster's backups offer. Reads few files: `ArchiveCheck` finds out whether the others are whole.
package struct ArchiveListing: Encodable, Sendable {
    package struct Moment: Encodable, Sendable {
        package let index: UInt64
        package let time: String
    }

    package struct Full: Encodable, Sendable {
        package let index: UInt64
        package let time: String
        package let transactions: Int
        package let bytes: Int
        package let writtenBytes: Int
        package let digest: String
        package let confirmedBy: UInt64?
        package let unsweptErasures: Int?
        package let timeline: String
    }

    /// Every entry of a span can be restored.
    package struct Span: Encodable, Sendable {
        package let from: Moment
        package let through: Moment
        package let timeline: String
    }

    package let cluster: String
    package private(set) var fullBackups: [Full] = []
    package private(set) var restorable: [Span] = []
    package private(set) var warnings: [String]

    /// Blocks.
    package init(_ archive: Archive) throws {
        let (readable, unreadable) = try archive.fullBackups()
        guard !readable.isEmpty else { throw archive.lack(unreadable) }
        cluster = archive.clusterID
        warnings = unreadable.map { "\($0.error)" }
        let timelines = try archive.timelines(of: readable)
        if let ambiguity = timelines.ambiguity { warnings.append(ambiguity) }
        for timeline in timelines { try add(timeline, of: archive) }
    }

    private mutating func add(_ timeline: ArchivedTimeline, of archive: Archive) throws {
        fullBackups += timeline.fulls.map {
            Full(
                index: $0.index, time: RFC3339.text($0.timeMicroseconds), transactions: $0.transactions,
                bytes: $0.bytes, writtenBytes: $0.writtenBytes ?? $0.bytes,
                digest: $0.digest, confirmedBy: $0.confirmedBy, unsweptErasures: $0.unsweptErasures,
                timeline: "\(timeline.id)")
        }
        warnings += timeline.fulls.compactMap { ForkDetector.fork(before: $0, among: timeline.fulls) }.prefix(1)
        for chain in timeline.fulls.byChain {
            let (oldest, newest) = (chain[0], chain[chain.count - 1])
            var last = (newest.index, newest.timeMicroseconds)
            do {
                let end = try archive.lastLogName(after: newest.log).map { try archive.logFile(named: $0).end }
                if let end, end.last > newest.index { last = (end.last, end.timeMicroseconds) }
            } catch let error as BackupError where error.isDamage {
                warnings.append("\(error)")
            }
            restorable.append(
                Span(
                    from: Moment(index: oldest.index, time: RFC3339.text(oldest.timeMicroseconds)),
                    through: Moment(index: last.0, time: RFC3339.text(last.1)), timeline: "\(timeline.id)"))
        }
    }
}
