import Basics
import Coordinator
import Detection
import Ledger
import LedgerStore
import Logging
import Postgres
import Raft

/// The second stage of an `ImportUndo`. It replays the stored history, and then replaces the records that differ, in
/// passes over all shards. Once a pass finds few, a last step replaces the rest while payments wait.
///
/// The job keeps its replay and its place across an error. The replay's records are on this node alone, so a new leader
/// must make its own.
package struct ProfileRebuildJob: LeaderJob {
    package static let name = "profile_rebuild"
    /// Few enough that payments wait for an entry no longer than a few milliseconds.
    private static let recordsOfEntry = 100
    /// The last step is tried once a pass has found at most so many records, and at most so many entries have come since.
    private static let recordsBeforeEnd = 500
    private static let entriesBeforeEnd: UInt64 = 500
    private static let bytesOfLastStep = 4 << 20
    /// How long payments may wait for the last step. It doubles with each attempt that fails.
    private static let pauseMilliseconds = 250...1_000
    /// A step of the replay ends with the first entry after this time.
    private static let replayTime = Duration.seconds(10)

    /// A comparison of all shards.
    private struct Pass {
        /// The entry at which it has compared the first shard.
        let start: LogIndex
        var shard = 0
        var differences = 0
    }

    private let context: JobContext
    /// The undo for which the rebuild was begun.
    private var undo: ImportUndo?
    private var rebuild: ProfileRebuild?
    private var pass: Pass?
    private var failedEnds = 0

    package init(_ context: JobContext) { self.context = context }

    private var coordinator: Coordinator { context.coordinator }
    private var sequencer: Sequencer { coordinator.sequencer }

    package mutating func step() async throws -> JobStep? {
        let wanted = coordinator.known(\.importUndo)
        if wanted != undo || rebuild?.isSound == false { self = Self(context) }
        guard let wanted, wanted.targets.isEmpty else { return nil }
        let rebuild = try await currentRebuild(for: wanted)
        do {
            return try await withTaskCancellationHandler {
                try await step(of: rebuild)
            } onCancel: {
                rebuild.interrupter.interrupt()
            }
        } catch is CancellationError where !Task.isCancelled {
            // The node does not lead any more, or a further undo has begun.
            return JobStep(rows: 0)
        }
    }

    private mutating func currentRebuild(for wanted: ImportUndo) async throws -> ProfileRebuild {
        if let rebuild { return rebuild }
        let term = sequencer.notices.term
        let state = try await stateInDatabase()
        try coordinator.checkTables()
        let new = try ProfileRebuild(coordinator, beginningAt: state) { [coordinator] in
            coordinator.sequencer.notices.term == term && coordinator.known(\.importUndo) == wanted
        }
        coordinator.logger.notice("the profiles are being rebuilt without the undone import")
        undo = wanted
        rebuild = new
        return new
    }

    private mutating func step(of rebuild: ProfileRebuild) async throws -> JobStep {
        guard rebuild.hasReplayed else {
            try await onOwnThread("rebuild") { try rebuild.replay(until: .now + Self.replayTime) }
            if rebuild.hasReplayed { coordinator.logger.info("the undo has replayed the stored payments") }
            return JobStep(rows: nil, progress: rebuild.progress)
        }
        let done = try await finishPass(rebuild)
        try await onOwnThread("rebuild") { try rebuild.flush() }
        coordinator.logger.info("the undo has compared the profiles", metadata: ["differing": "\(done.differences)"])
        if done.differences <= Self.recordsBeforeEnd,
            coordinator.stateIndex.rawValue <= done.start.rawValue + Self.entriesBeforeEnd, rebuild.isWanted()
        {
            try await tryToEnd(rebuild)
        }
        return JobStep(rows: nil)
    }

    /// Begins a pass, or goes on with one that an error has ended. The next pass finds again what the leader leaves out or
    /// refuses, and what an error has kept from being proposed.
    private mutating func finishPass(_ rebuild: ProfileRebuild) async throws -> Pass {
        let state = try await stateInDatabase()
        try await onOwnThread("rebuild") { try rebuild.catchUp(with: state) }
        var current = pass ?? Pass(start: state.applied)
        var waiting: [RecordReplacement] = []
        while current.shard < RecordKey.shardCount {
            guard rebuild.isWanted() else { throw CancellationError() }
            waiting += try await onOwnThread("rebuild") { [shard = current.shard] in
                try rebuild.replacements(inShard: shard, of: state)
            }
            current.shard += 1
            pass = current
            while waiting.count >= (current.shard == RecordKey.shardCount ? 1 : Self.recordsOfEntry) {
                let start = ContinuousClock.now
                let records = Array(waiting.prefix(Self.recordsOfEntry))
                waiting.removeFirst(records.count)
                current.differences += records.count
                try await coordinator.change(RebuildStep(records, comparedWith: state))
                try await Task.sleep(until: start + .seconds(records.count) / context.rowsPerSecond)
            }
        }
        pass = nil
        return current
    }

    private mutating func tryToEnd(_ rebuild: ProfileRebuild) async throws {
        let pause = Self.pauseMilliseconds.lowerBound << min(failedEnds, 8)
        try await proposeLastStep(rebuild, pausing: min(pause, Self.pauseMilliseconds.upperBound))
        guard try await coordinator.control(.local).importUndo != nil else {
            return coordinator.logger.notice("the import is undone")
        }
        failedEnds += 1
        coordinator.logger.info("the end of the undo is tried again", metadata: ["attempts": "\(failedEnds)"])
        try await Task.sleep(for: .seconds(min(failedEnds * failedEnds, 60)))
    }

    private func proposeLastStep(_ rebuild: ProfileRebuild, pausing milliseconds: Int) async throws {
        defer { sequencer.resume() }
        try await sequencer.pause(milliseconds: milliseconds)
        let state = try await stateInDatabase()
        let step = try await onOwnThread("rebuild") {
            try rebuild.lastStep(after: state, maximumBytes: Self.bytesOfLastStep)
        }
        if let step { await sequencer.resume(with: step) }
    }

    /// The committed state, once this node's PostgreSQL has its entries.
    private func stateInDatabase() async throws -> LedgerState {
        let state = try await sequencer.committedState().state
        try await coordinator.store.waitUntilApplied(state.applied, deadline: .now + .seconds(60))
        return state
    }
}
