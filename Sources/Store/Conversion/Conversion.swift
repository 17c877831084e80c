import Basics
package import Ledger
package import Raft
package import RaftLog

/// Brings the data of an unsupported version to today's, once. docs/internals/upgrades.md has the whole picture.
///
/// A program that computed as each release did would have a path for each in every profile and counter. This one has only
/// today's. So it keeps what can be read: PostgreSQL's tables and the control state. It computes the rest again from the
/// stored payments: profiles, counters, alert budgets and the index.
///
/// 1. A node with such data waits until every member runs this program (`ConversionRoll`).
/// 2. The members agree on one last entry of the old log (`ConversionAgreement`).
/// 3. Each brings its tables and its control state to that entry (`LedgerState+Older`).
/// 4. Each replays its tables (`StateRebuild`), and writes a checkpoint. Equal tables give equal states.
///
/// A restore does the last two steps alone.
package enum Conversion {
    private static let author = "conversion"

    /// The entry at which the nodes convert.
    package static func command(after state: LedgerState, nowMicroseconds now: Int64) -> Command {
        .change(
            timeMicroseconds: max(now, state.timeMicroseconds), author: author,
            VersionChange.conversion(timeline: .random()))
    }

    /// Whether a node can start from this checkpoint, whatever its log holds.
    package static func isCurrent(_ checkpoint: LedgerCheckpoint) throws -> Bool {
        guard LedgerState.olderVersion(of: checkpoint.state) == nil else { return false }
        return try LedgerState.Head(decoding: checkpoint.state, configuration: LedgerConfiguration()).state.recall
            == nil
    }

    /// Whether a node can't reach the end of its log from its newest checkpoint with today's computations.
    package static func isNeeded(_ checkpoint: LedgerCheckpoint?, _ log: RaftLog) throws -> Bool {
        guard let checkpoint else {
            // A log that does not reach back is a fault, which the node reports.
            guard log.firstIndex == LogIndex(1) else { return false }
            return try beginsUnconverted(log) || log.lastIndex > .zero && !log.isNewer(than: .v0_3)
        }
        if try isCurrent(checkpoint) { return false }
        if LedgerState.olderVersion(of: checkpoint.state) != nil { return true }
        // The checkpoint is from within a recall.
        return try first(in: log, after: checkpoint.index) {
            $0.change(as: RecallStep.self).map { $0.next == nil } == true
        } == nil
    }

    /// Whether the log has its first entry, and an empty state could not follow it.
    package static func beginsUnconverted(_ log: RaftLog) throws -> Bool {
        guard log.firstIndex == LogIndex(1) else { return false }
        let decisive = try first(in: log, after: .zero) {
            $0.needsConversion(in: .initial) || $0.change(as: VersionChange.self) != nil
        }
        return decisive?.needsConversion(in: .initial) ?? false
    }

    /// Whether a leader has proposed the conversion. All members ran this program then.
    package static func hasEntry(in log: RaftLog, after index: LogIndex) throws -> Bool {
        try first(in: log, after: index) { $0.isConversion } != nil
    }

    private static func first(in log: RaftLog, after index: LogIndex, where isMeant: (Command) -> Bool) throws
        -> Command?
    {
        var last = max(index, log.firstIndex.previous)
        while last < log.lastIndex {
            for entry in try log.entries(from: last.next, through: log.lastIndex, maxBytes: 1 << 20) {
                last = entry.index
                guard entry.kind == .command else { continue }
                let command = try Command.decode(entry.payload)
                if isMeant(command) { return command }
            }
        }
        return nil
    }
}

extension Command {
    var isConversion: Bool { change(as: VersionChange.self)?.isConversion == true }
}
