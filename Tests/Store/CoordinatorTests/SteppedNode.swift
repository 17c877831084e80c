import Basics
import Coordinator
import Detection
import Ledger
import Logging
import Raft
import RaftLog
import SimulatedStore
import Synchronization
import Testing

/// Writes only when the test says so.
final class HeldWriter: Checkpoints {
    let isDiskFull = Mutex(false)
    let hasOtherWork = Mutex(false)
    let checkpoints = Mutex<[CommittedState]>([])
    private let waiting = Mutex<RecordWrite?>(nil)

    var isIdle: Bool { waiting.withLock { $0 == nil } && !hasOtherWork.withLock { $0 } }
    var newestBytes: Int { 0 }

    func write(_ records: RecordWrite) {
        #expect(isIdle)
        waiting.withLock { $0 = records }
    }

    func write(_ committed: CommittedState) {
        checkpoints.withLock { $0.append(committed) }
        if let records = committed.state.records.pendingWrite { write(records) }
    }

    func finish() { try? waiting.withLock { $0.take() }?.run() }
}

/// A sequencer whose thread the test plays.
struct SteppedNode {
    let desk: Desk
    let writer = HeldWriter()
    let sequencer: Sequencer

    init(
        _ desk: Desk, cacheBytes: Int = 1 << 24, limits: Sequencer.Limits = Sequencer.Limits(),
        clock: ClusterClock = ClusterClock()
    ) {
        self.desk = desk
        let storage = RecordStorage(cacheSize: CacheSize(bytes: cacheBytes)) { [writer] in
            MemoryKeyValueStore { writer.isDiskFull.withLock { $0 } }
        }
        sequencer = Sequencer(
            consensus: desk, database: desk, sealer: desk.sealer, blindIndex: desk.blindIndex, checkpoints: writer,
            initial: CommittedState(state: LedgerState(in: storage), term: .zero, membership: .none),
            limits: limits, clock: clock, logger: Logger(label: "test"), onFailure: { Issue.record($0) })
    }

    var state: LedgerState { sequencer.committedState.state }

    func lead(term: UInt64) {
        sequencer.committed(through: desk.append(noop: Term(term)))
        sequencer.statusChanged(Status(role: .leader, term: Term(term), leader: NodeID(1), established: true))
    }

    /// Commits all that it proposes.
    func work() {
        for _ in 0..<4 {
            _ = sequencer.work()
            sequencer.committed(through: desk.lastIndex)
        }
    }

    func submit(_ proposal: Proposal) {
        sequencer.submit(proposal) { _ in }
        work()
    }

    func pay(_ number: Int) { submit(.groups([desk.group(number)])) }

    func finishWrite() {
        writer.finish()
        work()
    }
}
