package import Basics
package import Detection
import Dispatch
import Glibc
package import Ledger
import LedgerStore
package import Logging
package import Raft
import Synchronization

/// Writes the state's records and checkpoints on its own thread, and keeps track of the newest durable checkpoint.
///
/// The sequencer must not wait for the disk, so it hands over a copy of what is to be written and goes on. All work
/// runs on one serial queue. The indexes of the checkpoints only rise: a checkpoint that is not newer than the newest
/// one is dropped. An older checkpoint is removed only after its successor is durable.
package final class CheckpointWriter: Sendable {
    /// Two checkpoints are kept, so that one remains if the other is damaged. The log is kept from the older one on.
    private static let kept = 2
    /// The pause after a failed write. Without it the sequencer would try again at once, since the thread is idle.
    private static let retryDelaySeconds: UInt32 = 1

    package let clusterID: String
    package let directory: String
    private let pace: Pace
    private let logger: Logger
    private let onDamage: @Sendable (any Error) -> Void
    private let queue = DispatchQueue(label: "redoubt.checkpoint", qos: .utility)
    private let content: Mutex<Content>

    private struct Content {
        /// The indexes of the checkpoints on disk that are known to be whole, oldest first. The array is never empty.
        /// The start of the log may replace the older one, because the log reaches back to a checkpoint that was whole.
        var indexes: [LogIndex]
        /// The number of jobs that are queued or running.
        var pending = 0
        /// The size of the newest checkpoint.
        var bytes = 0
        var failure: (error: any Error, at: ContinuousClock.Instant)?
        var stateProblem: String?
    }

    /// - Parameters:
    ///   - last: the index of the newest whole checkpoint on disk; zero if there is none.
    ///   - logBase: the index before the first entry of the log. The log is not compacted further before the next
    ///     checkpoint is written, in case the newest one is damaged later.
    ///   - onDamage: called at once if a write finds that a file of the store is damaged, gone, or could not be flushed.
    package init(
        directory: String, clusterID: String, last: LogIndex, logBase: LogIndex, pace: Pace = .unlimited,
        logger: Logger,
        onDamage: @escaping @Sendable (any Error) -> Void = { _ in }
    ) {
        self.directory = directory
        self.pace = pace
        self.clusterID = clusterID
        self.logger = logger
        self.onDamage = onDamage
        content = Mutex(Content(indexes: logBase < last ? [logBase, last] : [last]))
    }

    /// The log is needed only after this index. It belongs to the older checkpoint, which is used if the newest one is
    /// damaged.
    package var coveredIndex: LogIndex { content.withLock { $0.indexes[0] } }

    /// The size of the newest checkpoint that this process has written; zero if there is none.
    package var newestBytes: Int { content.withLock { $0.bytes } }
    package var isIdle: Bool { content.withLock { $0.pending == 0 } }

    package var newestIndex: LogIndex { content.withLock { $0.indexes.last ?? .zero } }
    /// Why the last write has failed; nil if it has succeeded.
    package var failure: (error: any Error, at: ContinuousClock.Instant)? { content.withLock { $0.failure } }

    /// Writes a checkpoint in the background. Call it only while the writer is idle, because each checkpoint holds a
    /// copy of the state.
    ///
    /// After a failed write the older checkpoint remains, so the log is kept and a restart applies more of it.
    package func write(_ committed: CommittedState) {
        // The copy is released once it is encoded. While it is held, the ledger copies every profile that it changes.
        let held = Monitor<CommittedState?>(committed)
        inBackground("checkpoint failed") { [self] in
            if let checkpoint = try held.withLock({ try prepare($0.take()!) }) { try writeNow(checkpoint) }
        }
    }

    package func write(_ records: RecordWrite) {
        inBackground("the state can't be written to its store") { [self] in
            do {
                try records.run()
                content.withLock { $0.stateProblem = nil }
            } catch {
                content.withLock { $0.stateProblem = "the state can't be written: \(error)" }
                throw error
            }
        }
    }

    /// Nil unless changed records wait in memory because their write has failed.
    package var stateProblem: String? { content.withLock { $0.stateProblem } }

    /// Saves the state's records and encodes its checkpoint. Returns nil if the newest checkpoint on disk is at least
    /// as new.
    private func prepare(_ committed: consuming CommittedState) throws -> LedgerCheckpoint? {
        guard committed.index > newestIndex else { return nil }
        return try LedgerCheckpoint(
            savingRecordsOf: &committed.state, in: directory, clusterID: clusterID, term: committed.term,
            membership: committed.membership, pace: pace)
    }

    private func inBackground(_ trouble: Logger.Message, _ work: @escaping @Sendable () throws -> Void) {
        // Another thread may have queued its work since the caller looked.
        content.withLock { $0.pending += 1 }
        queue.async { [self] in
            defer { content.withLock { $0.pending -= 1 } }
            do {
                try work()
                content.withLock { $0.failure = nil }
            } catch {
                if case FileError.damaged = error { onDamage(error) }
                if failure == nil { logger.error(trouble, metadata: ["error": "\(error)"]) }
                content.withLock { $0.failure = (error, .now) }
                sleep(Self.retryDelaySeconds)
            }
        }
    }

    /// Makes the records of a snapshot durable as the folder of its checkpoint, and opens the state from there. The folder
    /// counts only once `replace` has written the file.
    package func stage(
        _ records: StoredRecords, of checkpoint: LedgerCheckpoint, in storage: StateStorage
    ) async throws -> LedgerState {
        try await onQueue { [self] in
            try records.store?.save(to: LedgerCheckpoint.recordFolder(index: checkpoint.index, in: directory))
            return try checkpoint.open(in: directory, storage)
        }
    }

    /// Removes the folders of installations that have not reached `replace`.
    package func removeStaged() async throws {
        try await onQueue { [self] in try LedgerCheckpoint.removeUnusedFolders(in: directory) }
    }

    /// Writes the checkpoint of a snapshot that is being installed, and forgets the older ones, because the log will
    /// not reach back to them. Returns when it is durable.
    package func replace(by checkpoint: LedgerCheckpoint) async throws {
        try await onQueue { [self] in
            guard try writeNow(checkpoint) else { return }
            content.withLock { $0.indexes = [checkpoint.index] }
        }
    }

    /// Deletes all checkpoints but the newest. Returns when that is done.
    func removeOlder() async throws {
        try await onQueue { [self] in
            content.withLock { $0.indexes = $0.indexes.suffix(1) }
            try LedgerCheckpoint.removeOld(in: directory, keeping: 1)
        }
    }

    /// The newest checkpoint on disk that is whole.
    package func newest() async throws -> LedgerCheckpoint? { try await newest(openedIn: nil)?.checkpoint }

    /// Returns the newest whole checkpoint, and opens its state with a working copy of the records that outlives the
    /// checkpoint. The state is nil without a storage, or if the checkpoint has no separate records. The whole result
    /// is nil if the records are damaged.
    package func newest(
        openedIn storage: StateStorage?
    ) async throws -> (checkpoint: LedgerCheckpoint, state: LedgerState?)? {
        try await onQueue { [self] in
            let (checkpoint, damaged) = try LedgerCheckpoint.newest(
                in: directory, clusterID: clusterID, pace: pace)
            for error in damaged { logger.error("damaged checkpoint", metadata: ["error": "\(error)"]) }
            guard let checkpoint else { return nil }
            guard let storage, checkpoint.hasRecords else { return (checkpoint, nil) }
            do {
                return (checkpoint, try checkpoint.open(in: directory, storage))
            } catch {
                guard case FileError.damaged = error else { throw error }
                logger.error("damaged checkpoint", metadata: ["error": "\(error)"])
                return nil
            }
        }
    }

    private func onQueue<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws -> Value {
        content.withLock { $0.pending += 1 }
        return try await withCheckedThrowingContinuation { continuation in
            queue.async { [self] in
                let outcome = Result { try body() }
                content.withLock { $0.pending -= 1 }
                continuation.resume(with: outcome)
            }
        }
    }

    /// Returns false, and writes nothing, if the newest checkpoint on disk is at least as new.
    @discardableResult
    private func writeNow(_ checkpoint: LedgerCheckpoint) throws -> Bool {
        let index = checkpoint.index
        guard content.withLock({ $0.indexes.allSatisfy { $0 < index } }) else { return false }
        try checkpoint.write(in: directory, pace: pace)
        content.withLock { content in
            content.indexes = (content.indexes + [index]).suffix(Self.kept)
            content.bytes = checkpoint.state.count
            content.stateProblem = nil
        }
        try LedgerCheckpoint.removeOld(in: directory, keeping: Self.kept)
        logger.info("checkpoint written", metadata: ["index": "\(index)"])
        return true
    }
}
