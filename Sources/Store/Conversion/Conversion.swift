import Basics
package import Ledger
package import Raft
package import RaftLog
package import Security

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
/// A restore does the last two steps alone. A single node whose records are damaged heals itself by the same four.
package enum Conversion {
    private static let author = "conversion"

    /// The next entry that the leader appends. The last one is that of the conversion.
    package static func nextCommand(after state: LedgerState, sealer: Sealer) throws -> Command {
        guard state.clusterVersion == .v0_1,
            let change = try ListRespelling.nextChange(in: state.registry, sealer: sealer)
        else { return command(after: state, nowMicroseconds: state.timeMicroseconds) }
        return .change(timeMicroseconds: state.timeMicroseconds, author: author, change)
    }

    /// The entry at which the nodes convert.
    package static func command(after state: LedgerState, nowMicroseconds now: Int64) -> Command {
        .change(
            timeMicroseconds: max(now, state.timeMicroseconds), author: author,
            VersionChange.conversion(timeline: .random()))
    }

    /// Whether a node can start from this checkpoint in `directory`, whatever its log holds.
    package static func isCurrent(_ checkpoint: LedgerCheckpoint, in directory: String) -> Bool {
        LedgerState.isReadable(checkpoint.state) && !hasRecordsInRocksDB(checkpoint, in: directory)
    }

    /// Version 0.4 kept the records in RocksDB, and so did a node of 0.5 that had no room for a copy.
    private static func hasRecordsInRocksDB(_ checkpoint: LedgerCheckpoint, in directory: String) -> Bool {
        FileSystem.exists(LedgerCheckpoint.recordFolder(index: checkpoint.index, in: directory) + "/CURRENT")
    }

    /// Whether a node can't reach the end of its log from its newest checkpoint with today's computations.
    package static func isNeeded(checkpoints directory: String, clusterID: String, _ log: RaftLog) throws -> Bool {
        if let checkpoint = try LedgerCheckpoint.newest(in: directory, clusterID: clusterID).checkpoint {
            return !isCurrent(checkpoint, in: directory)
        }
        // A log that does not reach back is a fault, which the node reports.
        guard log.firstIndex == LogIndex(1) else { return false }
        return try beginsUnconverted(log) || log.lastIndex > .zero && !log.isNewer(than: .v0_3)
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

    static func first(in log: RaftLog, after index: LogIndex, where isMeant: (Command) -> Bool) throws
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
    /// False for the conversion of an earlier release. That is one more stored entry, which today's conversion follows.
    var isConversion: Bool {
        guard let change = change(as: VersionChange.self) else { return false }
        return change.isConversion && change.version == .latest
    }
}
