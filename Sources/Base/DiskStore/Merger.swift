import Basics
import Glibc
import Synchronization

/// Merges the tables of a store, one partition at a time: on its own thread after writes, and for a compaction on the
/// caller's. It begins no merge for which the disk has no room.
final class Merger: Sendable {
    private struct State {
        var thread: DedicatedThread?
        var isRunning = false
        /// Whether the tables have changed since the thread last looked.
        var hasNews = false
        var isStopped = false
        /// Why the last merge has failed. Damage stays.
        var failure: FileError?
        var pause: @Sendable () -> Void = {}
    }

    private struct Stopped: Error {}

    /// Retired tables stay until the second checkpoint from now, so a quarter of a small store is too little for its writes.
    private static let backgroundFloorBytes = 256 << 20
    /// A compaction of a store below this size is one step.
    private static let compactionFloorBytes = 8 << 20
    private static let recordsBetweenPauses = 1_024

    private let tableSet: TableSet
    private let state = Monitor(State())
    /// Held during a merge.
    private let turn = Mutex(())

    init(of tableSet: TableSet) { self.tableSet = tableSet }

    var failure: FileError? { state.withLock { $0.failure } }

    func pace(by pause: @escaping @Sendable () -> Void) { state.withLock { $0.pause = pause } }

    /// Starts the merges that are due.
    func wake() {
        state.withLock { state in
            state.hasNews = true
            guard !state.isRunning else { return }
            state.isRunning = true
            state.thread = DedicatedThread(name: "merge") { [self] in run() }
        }
    }

    /// Returns when the thread has given up its merge.
    func stop() {
        let thread = state.update { state in
            state.isStopped = true
            return state.thread.take()
        }
        thread?.join()
    }

    /// Blocks while the merges are far behind. Throws if they can't catch up, or have found damage.
    func waitUntilWriteMayBegin() throws(FileError) {
        if let failure, case .damaged = failure { throw failure }
        guard longestPartition >= MergePolicy.waitingCount else { return }
        wake()
        state.wait { !$0.isRunning || longestPartition < MergePolicy.waitingCount ? () : nil }
        guard longestPartition >= MergePolicy.maximumCount else { return }
        throw failure ?? .noRoom(tableSet.folder.path, "merge")
    }

    private var longestPartition: Int { tableSet.tables.map(\.count).max() ?? 0 }

    // MARK: In the background

    private func run() {
        // A priority of 19 would starve on a busy machine, and writes would wait.
        setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, 10)
        while shouldLookAgain() {
            // `failure` has the error, and the next write brings another attempt.
            while (try? turn.withLock { _ in try mergeNext() }) == true {}
        }
    }

    private func shouldLookAgain() -> Bool {
        state.update { state in
            state.isRunning = exchange(&state.hasNews, with: false) && !state.isStopped
            return state.isRunning
        }
    }

    /// False if none is due or has room.
    private func mergeNext() throws -> Bool {
        let room = tableSet.room()
        for tables in tableSet.tables.sorted(by: { $0.count > $1.count }) {
            for first in MergePolicy.dueMerges(of: tables.map(\.byteCount)) {
                let bytes = tables[first...].byteCount
                let isUrgent = tables.count >= MergePolicy.urgentCount
                guard room.fits(mergeOf: bytes),
                    isUrgent || room.isWithinQuarter(mergeOf: bytes, floor: Self.backgroundFloorBytes)
                else { continue }
                try merge(tables[first...], givesWay: true)
                return true
            }
        }
        return false
    }

    // MARK: For a compaction

    /// Rewrites the partitions in which a write up to this one has replaced anything, as far as there is room.
    func compact(through write: UInt64, givesWay: Bool) throws -> CompactionProgress {
        for partition in 0..<StoreKey.partitionCount {
            let obstacle = try turn.withLock { _ -> CompactionProgress? in
                let tables = tableSet.tables[partition]
                guard tables.count > 1, tables[0].name.lastWrite < write else { return nil }
                let room = tableSet.room()
                guard room.fits(mergeOf: tables.byteCount),
                    room.isWithinQuarter(mergeOf: tables.byteCount, floor: Self.compactionFloorBytes)
                else { return room.savedRetiredBytes > 0 ? .needsSave : .waiting }
                try merge(tables[...], givesWay: givesWay)
                return nil
            }
            if let obstacle { return obstacle }
        }
        return .finished
    }

    // MARK: One merge

    /// - Parameter inputs: with their positions in the partition.
    private func merge(_ inputs: ArraySlice<Table>, givesWay: Bool) throws {
        do {
            tableSet.replace(inputs.indices, by: try mergedTable(of: inputs, givesWay: givesWay))
        } catch let error as FileError {
            remember(error)
            throw error
        }
        remember(nil)
    }

    private func remember(_ failure: FileError?) {
        state.update { state in
            if case .damaged = state.failure { return }
            state.failure = failure
        }
    }

    private func mergedTable(of inputs: ArraySlice<Table>, givesWay: Bool) throws -> Table {
        let newest = inputs[inputs.endIndex - 1].name
        var writer = try TableWriter(
            TableName(partition: newest.partition, lastWrite: newest.lastWrite), keySeed: tableSet.keySeed,
            in: tableSet.folder)
        let keepsRemovals = inputs.startIndex > 0
        var count = 0
        _ = try Array(inputs).scan(from: StoreKey(prefix: 0)) { key, value in
            if keepsRemovals || !value.isEmpty { try writer.append(key, value) }
            count += 1
            if count.isMultiple(of: Self.recordsBetweenPauses) { try pause(givesWay: givesWay) }
            return true
        }
        return try writer.finish()
    }

    private func pause(givesWay: Bool) throws {
        let (isStopped, pause) = state.withLock { ($0.isStopped, $0.pause) }
        if isStopped { throw Stopped() }
        if givesWay, longestPartition < MergePolicy.urgentCount { pause() }
    }
}
