internal import Basics
internal import Coordinator
internal import Detection
internal import Ledger
internal import Raft
internal import RaftSimulator
internal import SimulatedStore

/// The state's store and the checkpoints of one simulated node. It plays the thread of `CheckpointWriter`.
///
/// A checkpoint has two steps: the records go to the store, and then the store and the head are saved. Each takes time
/// and may fail, and a crash may come between them. The store ends with its process. Each start draws other cache sizes.
final class SimulatedCheckpoints: Checkpoints, @unchecked Sendable {
    struct Saved {
        /// The head with all records, as a snapshot sends them. A restart reads only the head.
        let bytes: [UInt8]
        /// Nil if no record was written yet.
        let store: MemoryKeyValueStore.Content?
    }

    private enum Stage { case idle, writingRecords, saving }

    private unowned(unsafe) let node: Node
    private unowned(unsafe) let world: LedgerWorkload
    private(set) var position: FoldPosition
    /// The checkpoint at `position`; nil at the beginning.
    private(set) var saved: Saved?
    /// Nil without a process.
    private var stage: Stage?
    /// Decided before each write in the background.
    private var isDiskFull = false

    init(of node: Node, in world: LedgerWorkload, founding: Membership) {
        self.node = node
        self.world = world
        position = FoldPosition(membership: founding)
    }

    private var cluster: SimulatedCluster { node.cluster }

    func start() { stage = .idle }

    func stop() {
        if stage.take() == .saving, cluster.isHostile { cluster.count(Counted.checkpointCut) }
    }

    // MARK: Reading

    func readState() throws -> LedgerState {
        let storage = drawStorage()
        guard let saved else { return LedgerState(configuration: world.shape.memories, version: .initial, in: storage) }
        let memories = LedgerShape.drawMemories(&node.random)
        let head = try LedgerState.Head(decoding: saved.bytes[...], configuration: memories)
        guard let content = saved.store else { return try head.state(with: Records(in: storage)) }
        cluster.count(Counted.storeOpened)
        return try head.state(with: Records(opening: makeStore(content), in: storage))
    }

    private func drawStorage() -> RecordStorage {
        let size = CacheSize(
            bytes: node.random.pick([1, 32 << 10, 64 << 10, 128 << 10, 1 << 30]),
            counts: [.id: node.random.pick([16, .max, .max])])
        return RecordStorage(
            cacheSize: size, onFailure: { self.cluster.fail("records: \(self.node.id): \($0)") },
            makeStore: { self.makeStore(MemoryKeyValueStore.Content()) })
    }

    private func makeStore(_ content: MemoryKeyValueStore.Content) -> MemoryKeyValueStore {
        MemoryKeyValueStore(content) { self.isDiskFull }
    }

    // MARK: Writing

    var isIdle: Bool { stage == .idle }
    var newestBytes: Int { 0 }

    func write(_ records: RecordWrite) {
        cluster.count(Counted.cacheFull)
        perform(.writingRecords) { try records.run() }
    }

    func write(_ committed: CommittedState) {
        var state = committed.state
        let position = FoldPosition(index: committed.index, term: committed.term, membership: committed.membership)
        perform(.writingRecords) { [self] in
            try state.records.flush()
            // A snapshot may have overtaken it.
            perform(.saving) { [self] in
                if !isDiskFull, position.index > self.position.index { save(state, at: position) }
            }
        }
    }

    func install(_ snapshot: ArraySlice<UInt8>, at position: FoldPosition) throws {
        var state = try LedgerState(
            decoding: snapshot, configuration: world.shape.memories, records: Records(in: drawStorage()))
        try state.records.flush()
        save(state, at: position)
    }

    private func save(_ state: LedgerState, at position: FoldPosition) {
        let bytes = state.encode()
        let store = state.records.stored.store as? MemoryKeyValueStore
        saved = Saved(bytes: bytes, store: store?.snapshot)
        self.position = position
        world.history.states[position.index, default: []].append(bytes)
    }

    private func perform(_ next: Stage, _ work: @escaping () throws -> Void) {
        precondition(isIdle, "one write at a time")
        stage = next
        // Some take long enough for a crash to hit them.
        let isSlow = next == .saving && cluster.isHostile && node.random.chance(percent: 30)
        node.after(node.random.skewed(typical: isSlow ? 300 * millisecond : world.shape.writeDelay)) { [self] in
            stage = .idle
            isDiskFull = cluster.isHostile && node.random.chance(percent: world.shape.failingWritesPercent)
            defer { isDiskFull = false }
            do {
                try work()
            } catch is MemoryKeyValueStore.Full {
                cluster.count(Counted.writeFailed)
            } catch {
                cluster.fail("records: \(node.id): \(error)")
            }
        }
    }
}
