package import Basics
import Dispatch
import Ledger
package import LedgerStore
package import Raft
package import RaftLog
import Synchronization

/// Makes the installation of a snapshot safe against crashes: afterwards the node has its old content, or it continues
/// the installation.
///
/// PostgreSQL, the newest checkpoint and the log take over the snapshot one after the other, each durably before the
/// next. From before the first step until after the last, a note in the data directory names the snapshot:
///
/// 1. `begin` writes the note, after a `RecordReceiver` has made the state's records durable. From now on PostgreSQL may
///    be ahead of the log.
/// 2. An `InstallMethod` replaces the content of PostgreSQL, the checkpoint and the state.
/// 3. Consensus resets the log to begin after the snapshot. Once it has committed the snapshot's index, `committed`
///    removes the note and the file.
///
/// A `StreamedInstall` writes the note only after PostgreSQL, which takes the pieces as they come from the leader.
///
/// After a crash in between, `resume` first updates the checkpoint and the log from the snapshot. The store then starts
/// with it (`LedgerStoreOptions.firstSnapshotPath`), and `finishResumed` removes the note and the file once
/// PostgreSQL has it.
package final class SnapshotInstallation: Sendable {
    /// The event that completes the current installation.
    private enum Pending: Sendable {
        case commit(of: LogIndex, path: String)
        case database(path: String)
    }

    /// The file that contains the path of the snapshot being installed.
    private let note: String
    /// This file exists while the node's PostgreSQL may be ahead of its log.
    private let ahead: String
    /// This file contains `uncomparedSource`.
    private let copied: String
    private let source: Mutex<UInt64?>
    private let pending = Mutex<Pending?>(nil)
    /// Serializes changes of the note, which several threads make.
    private let disk = DispatchQueue(label: "redoubt.installation", qos: .utility)

    package init(dataDirectory: String) {
        note = dataDirectory + "/installing"
        ahead = dataDirectory + "/catching-up"
        copied = dataDirectory + "/copied-from"
        let text = (try? FileSystem.contents(of: copied)).map { String(decoding: $0, as: UTF8.self) }
        source = Mutex(text.map { UInt64($0) ?? 0 })
    }

    /// The snapshot whose installation has begun but not ended.
    package var unfinished: String? {
        (try? FileSystem.contents(of: note)).flatMap { $0 }.map { String(decoding: $0, as: UTF8.self) }
    }

    // MARK: Begin and end

    package func begin(_ outline: SnapshotOutline, path: String) throws {
        try disk.sync {
            let earlier = unfinished
            try FileSystem.replace(note, by: Array(path.utf8))
            if let earlier, earlier != path { remove(earlier) }
        }
        // The snapshot's tables may be ahead of its index until the log follows.
        try expectDatabaseAhead()
        pending.withLock { $0 = .commit(of: outline.index, path: path) }
    }

    /// The log is committed and durable up to this index.
    package func committed(through index: LogIndex) {
        let done = pending.withLock { pending -> String? in
            guard case .commit(let last, let path) = pending, last <= index else { return nil }
            pending = nil
            return path
        }
        if let done { disk.async { [self] in remove(done) } }
    }

    /// The snapshot was not installed, and nothing has changed.
    package func giveUp(path: String) {
        pending.withLock { pending in
            if case .commit(_, path) = pending { pending = nil }
        }
        disk.sync { remove(path) }
    }

    /// Keeps the note if another installation has begun since.
    private func remove(_ path: String) {
        do throws(FileError) {
            if unfinished == path { try FileSystem.removeDurably(note) }
            try FileSystem.remove(path)
        } catch {
            // The next start installs the snapshot again, which changes nothing.
        }
    }

    /// In the background, unless an installation may need them.
    func removePieces(in folder: PieceFolder, except kept: [PieceSummary] = []) {
        disk.async { [self] in if !FileSystem.exists(note) { folder.remove(except: kept) } }
    }

    func awaitRemovals() { disk.sync {} }

    // MARK: After a crash

    /// Updates the checkpoint and the log from a snapshot whose installation was interrupted by a crash. To be called
    /// before they are read. Returns the snapshot's file, which PostgreSQL still has to install; nil if there is none.
    /// The log keeps only the entries after the snapshot's last entry, if it contains that entry.
    package func resume(checkpoints: String, log options: RaftLogOptions) throws -> String? {
        guard let path = unfinished else { return nil }
        let snapshot = try LedgerSnapshot.load(path: path, clusterID: options.identity.clusterID)
        // A later checkpoint may have removed the records of this one.
        let isOutdated =
            try snapshot.checkpoint.hasRecords
            && LedgerCheckpoint.newest(in: checkpoints, clusterID: snapshot.header.clusterID).checkpoint?.index ?? .zero
                > snapshot.header.index
        if !isOutdated { try snapshot.checkpoint.write(in: checkpoints) }
        pending.withLock { $0 = .database(path: path) }
        let (log, recovered) = try RaftLog.open(options, onDurable: { _ in }, onFailure: { _ in })
        defer { log.close() }
        let outline = LogOutline(
            baseIndex: recovered.baseIndex, baseTerm: recovered.baseTerm, outlines: recovered.outlines)
        guard outline.term(at: snapshot.header.index) != snapshot.header.term else { return path }
        let term = max(recovered.hardState.term, snapshot.header.term)
        let state = term == recovered.hardState.term ? recovered.hardState : HardState(term: term)
        log.reset(
            ticket: PersistTicket(1), hardState: state, baseIndex: snapshot.header.index,
            baseTerm: snapshot.header.term)
        return path
    }

    // MARK: The source

    /// The number of the node that this node's tables were copied from, until they have been compared with another's.
    package var uncomparedSource: UInt64? { source.withLock { $0 } }

    package func setUncomparedSource(_ number: UInt64?) throws(FileError) {
        source.withLock { $0 = number }
        guard let number else { return try FileSystem.removeDurably(copied) }
        try FileSystem.replace(copied, by: Array("\(number)".utf8))
    }

    // MARK: PostgreSQL ahead of the log

    package var isDatabaseAhead: Bool { FileSystem.exists(ahead) }

    /// To be called when a node begins a new life or installs a snapshot: its log gets the entries in its database only
    /// later.
    package func expectDatabaseAhead() throws(FileError) { try FileSystem.replace(ahead, by: []) }

    /// To be called when the store is ready, before it applies an entry. Otherwise a restart could take PostgreSQL back to
    /// the snapshot from a newer schema, in which the following entries would give other rows.
    package func finishResumed() {
        let done = pending.withLock { pending -> String? in
            guard case .database(let path) = pending else { return nil }
            pending = nil
            return path
        }
        if let done { disk.sync { remove(done) } }
    }

    /// To be called about once a second.
    ///
    /// - Parameter lastIndex: the last index of the log.
    package func noteProgress(of store: LedgerStore, lastIndex: LogIndex) {
        guard store.state == .ready else { return }
        // The log has caught up with the database and must not fall behind it again. While a snapshot is being
        // installed, the database is about to be ahead once more.
        if isDatabaseAhead, unfinished == nil, store.appliedIndex > .zero, lastIndex >= store.appliedIndex {
            try? FileSystem.removeDurably(ahead)
        }
    }
}
