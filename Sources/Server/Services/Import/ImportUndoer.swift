import Basics
package import Coordinator
import Detection
import Ledger
import LedgerStore
import Logging
import Postgres
import Raft
import Synchronization

/// The leader's part of an `ImportUndo`.
package struct ImportUndoer: Sendable {
    /// Few enough that payments wait for an entry no longer than a few milliseconds.
    private static let recordsOfStep = 100
    /// The last step is tried once a pass has found at most so many records, and at most so many entries have come since.
    private static let recordsBeforeEnd = 500
    private static let entriesBeforeEnd: UInt64 = 500
    private static let bytesOfLastStep = 4 << 20
    /// How long payments may wait for the last step. It doubles with each attempt that fails.
    private static let pauseMilliseconds = 250...1_000

    private let coordinator: Coordinator
    private let rowsPerSecond: Int

    package init(_ coordinator: Coordinator, rowsPerSecond: Int) {
        self.coordinator = coordinator
        self.rowsPerSecond = rowsPerSecond
    }

    private var store: LedgerStore { coordinator.store }
    private var sequencer: Sequencer { coordinator.sequencer }
    private var isLeading: Bool { sequencer.notices.term != nil }

    // MARK: Deleting

    /// Deletes one entry's rows, and rests for its share of time. False if there is nothing to delete.
    package func deleteNext() async throws -> Bool {
        guard isLeading, coordinator.known(\.importUndo)?.targets.isEmpty == false else { return false }
        // A restored cluster may be there to look at the past.
        guard !coordinator.known(\.isPaused) else { return false }
        let start = ContinuousClock.now
        guard let blank = try await coordinator.read({ state, _ in ImportDeletion(after: state.control) }) else {
            return false
        }
        // The first read has returned only after the commit of all that it saw.
        let index = try await coordinator.read { state, _ in state.applied }
        // A row that a damaged table lacks would stay on the other nodes.
        try coordinator.checkTables()
        let deletion = try await store.nextDeletion(blank, atLeast: index)
        // A label's look-up counts only if no deletion comes between.
        if sequencer.hasVoidLookUp.exchange(false, ordering: .relaxed) { try await Task.sleep(for: .milliseconds(100)) }
        // The next step repeats a refused one.
        if try await coordinator.change(deletion).outcome == .changed, deletion.entry == nil {
            coordinator.logger.notice("an import's rows are deleted", metadata: ["import": "\(blank.target.name)"])
        }
        try await store.backgroundShare.giveWay(
            since: start, period: .milliseconds(max(5, 1_000 * deletion.rowCount / rowsPerSecond)))
        return true
    }

    // MARK: Rebuilding

    /// Returns when the profiles are rebuilt, when this node no longer leads, or when a further undo has begun.
    package func rebuild() async throws {
        guard let term = sequencer.notices.term, let undo = coordinator.known(\.importUndo), undo.targets.isEmpty else {
            return
        }
        let isWanted: @Sendable () -> Bool = { [coordinator] in
            coordinator.sequencer.notices.term == term && coordinator.known(\.importUndo) == undo
        }
        let erasures = coordinator.known(\.privacy.erasures)
        try await waitForDatabase(at: try await sequencer.committedFold().index)
        try coordinator.checkTables()
        coordinator.logger.notice("the profiles are being rebuilt without the undone import")
        let interrupter = PostgresInterrupter()
        do {
            try await withTaskCancellationHandler {
                let rebuild = try await onOwnThread("rebuild") {
                    try ProfileRebuild(coordinator, erasures: erasures, interrupter: interrupter, isWanted: isWanted)
                }
                coordinator.logger.info("the undo has replayed the stored payments")
                try await converge(rebuild, while: isWanted)
            } onCancel: {
                interrupter.interrupt()
            }
        } catch is CancellationError {
            return
        }
        if coordinator.known(\.importUndo) == nil { coordinator.logger.notice("the import is undone") }
    }

    private func converge(_ rebuild: ProfileRebuild, while isWanted: () -> Bool) async throws {
        var pause = Self.pauseMilliseconds.lowerBound
        var attempts = 0
        while isWanted() {
            let (compared, differences) = try await replaceDifferences(rebuild, while: isWanted)
            try await onOwnThread("rebuild") { try rebuild.flush() }
            coordinator.logger.info("the undo has compared the profiles", metadata: ["differing": "\(differences)"])
            guard differences <= Self.recordsBeforeEnd,
                coordinator.foldedIndex.rawValue <= compared.rawValue + Self.entriesBeforeEnd, isWanted()
            else { continue }
            try await proposeLastStep(rebuild, pausing: pause)
            guard try await coordinator.control(.local).importUndo != nil else { return }
            attempts += 1
            coordinator.logger.info("the end of the undo is tried again", metadata: ["attempts": "\(attempts)"])
            pause = min(2 * pause, Self.pauseMilliseconds.upperBound)
            try await Task.sleep(for: .seconds(min(attempts * attempts, 60)))
        }
    }

    /// One pass over all shards. Returns the entry at which it has compared them, and the number of records that differed.
    private func replaceDifferences(
        _ rebuild: ProfileRebuild, while isWanted: () -> Bool
    ) async throws -> (LogIndex, Int) {
        let state = try await sequencer.committedFold().state
        try await waitForDatabase(at: state.applied)
        try await onOwnThread("rebuild") { try rebuild.catchUp(with: state) }
        var waiting: [RecordReplacement] = []
        var differences = 0
        for shard in 0..<Records.shardCount {
            guard isWanted(), !Task.isCancelled else { throw CancellationError() }
            let found = try await onOwnThread("rebuild") { try rebuild.replacements(inShard: shard, of: state) }
            differences += found.count
            waiting += found
            while waiting.count >= (shard == Records.shardCount - 1 ? 1 : Self.recordsOfStep) {
                let start = ContinuousClock.now
                let records = Array(waiting.prefix(Self.recordsOfStep))
                waiting.removeFirst(records.count)
                await propose(RebuildStep(records, comparedWith: state))
                try await Task.sleep(until: start + .seconds(records.count) / rowsPerSecond)
            }
        }
        return (state.applied, differences)
    }

    /// The next pass finds again what the leader leaves out, refuses or has no time for. An error would lose the replay.
    private func propose(_ step: RebuildStep) async {
        do {
            try await coordinator.change(step)
        } catch {
            coordinator.logger.warning("a step of the undo is left to its next pass", metadata: ["error": "\(error)"])
            try? await Task.sleep(for: .seconds(1))
        }
    }

    private func proposeLastStep(_ rebuild: ProfileRebuild, pausing milliseconds: Int) async throws {
        defer { sequencer.resume() }
        try await sequencer.pause(milliseconds: milliseconds)
        let state = try await sequencer.committedFold().state
        try await waitForDatabase(at: state.applied)
        let step = try await onOwnThread("rebuild") {
            try rebuild.lastStep(after: state, maximumBytes: Self.bytesOfLastStep)
        }
        if let step { await sequencer.resume(with: step) }
    }

    /// An error would lose the whole replay, so it waits long for a PostgreSQL that is behind.
    private func waitForDatabase(at index: LogIndex) async throws {
        try await store.waitUntilApplied(index, deadline: .now + .seconds(3_600))
    }
}
