package import Basics
package import Detection
package import Ledger
package import LedgerStore
package import Raft
package import RaftLog
internal import Replica

// These protocols are all that the sequencer needs of consensus, PostgreSQL and the disk. The simulator and the tests
// replace each of them.

/// The consensus below the coordinator.
package protocol Consensus: Sendable {
    /// Returns at least one committed entry, from memory or disk.
    func entries(from: LogIndex, through: LogIndex, maxBytes: Int) throws -> [LogEntry]
    /// Appends a command if this node leads in `term`; see `Replica.propose`.
    func propose(_ payload: [UInt8], term: Term, epoch: UInt64, completion: @escaping @Sendable (Bool) -> Void)
    /// The index that must be applied before a linearizable read; see `Replica.readIndex`.
    func readIndex() async -> LogIndex?
    /// Works like `readIndex()`, for a thread that can't wait.
    func readIndex(completion: @escaping @Sendable (LogIndex?) -> Void)
    var logBytes: Int { get }
    /// Has the log written in the format of this version of the cluster.
    func upgradeLog(to version: ClusterVersion)
}

extension Consensus {
    package func readIndex(completion: @escaping @Sendable (LogIndex?) -> Void) {
        Task { completion(await readIndex()) }
    }
}

extension Replica: Consensus {}

/// A question to the database about what memory does not cover.
package struct LookUp: Sendable {
    /// The ids of which the database is to say whether they are still stored.
    package var ids: [TransactionID] = []
    /// The payments to label or review.
    package var payments: [TransactionID] = []
    /// The database must have applied the log through here.
    package var atLeast = LogIndex.zero

    /// Each part is nil if nothing was asked of it.
    package typealias Answer = (duplicates: KnownDuplicates?, payments: KnownPayments?)
}

/// This node's PostgreSQL.
package protocol LedgerDatabase: Sendable {
    func lookUp(_ question: LookUp, completion: @escaping @Sendable (Result<LookUp.Answer, any Error>) -> Void)
    var appliedIndex: LogIndex { get }
    var state: LedgerStoreState { get }
    var backgroundShare: BackgroundShare { get }
    /// Announces the rows of a committed entry. The database lets entries gather for long only while none is awaited.
    func expect(rows: Int, isAwaited: Bool, at index: LogIndex)
    /// Passes on the opened bodies of a committed entry, so that the database need not decrypt them again.
    func offer(_ bodies: OpenedBodies, at index: LogIndex)
    /// Tells the database which timeline the committed state has at this entry.
    func follow(_ timeline: Timeline?, at index: LogIndex)
    /// Whether this process has seen that the database fits the log, and has no other timeline than this.
    func fits(_ timeline: Timeline?) -> Bool
}

extension LedgerDatabase {
    /// For a database without background work.
    package var backgroundShare: BackgroundShare { .unlimited }

    /// For a database that lets nothing gather.
    package func expect(rows: Int, isAwaited: Bool, at index: LogIndex) {}

    /// For a database that reads no bodies.
    package func offer(_ bodies: OpenedBodies, at index: LogIndex) {}

    /// For a database that can't outlive its cluster.
    package func follow(_ timeline: Timeline?, at index: LogIndex) {}

    /// For a database that can't be mistaken for another.
    package func fits(_ timeline: Timeline?) -> Bool { true }
}

extension LedgerStore: LedgerDatabase {
    /// How long a look-up waits for a PostgreSQL that lags. It then fails, so that its proposal does not hang.
    private static let sequencerLookUpTimeout = Duration.seconds(1)

    package func lookUp(_ question: LookUp, completion: @escaping @Sendable (Result<LookUp.Answer, any Error>) -> Void)
    {
        Task {
            do {
                completion(.success(try await relaying { try await answer(question) }))
            } catch {
                completion(.failure(error))
            }
        }
    }

    package func fits(_ timeline: Timeline?) -> Bool {
        let progress = progress
        return progress.hasFitted && (progress.rootTimeline.map { $0 == timeline?.root.description } ?? true)
    }

    private func answer(_ question: LookUp) async throws -> LookUp.Answer {
        let deadline = ContinuousClock.now + Self.sequencerLookUpTimeout
        var answer: LookUp.Answer = (duplicates: nil, payments: nil)
        if !question.ids.isEmpty {
            answer.duplicates = try await lookUp(
                ids: question.ids, keys: [], atLeast: question.atLeast, deadline: deadline)
        }
        if !question.payments.isEmpty {
            answer.payments = try await payments(question.payments, atLeast: question.atLeast, deadline: deadline)
        }
        return answer
    }
}

/// The destination of the state's checkpoints and records; see `CheckpointWriter`.
package protocol Checkpoints: Sendable {
    var isIdle: Bool { get }
    var newestBytes: Int { get }
    /// Writes a checkpoint. The caller must have sealed the state's changed records.
    func write(_ committed: CommittedState)
    /// Makes room in memory between two checkpoints. A write that has failed comes again.
    func write(_ records: RecordWrite)
}

extension CheckpointWriter: Checkpoints {}

/// What the leader has made of a proposal, before it is known whether its entry will be committed.
package struct ProposedUpdate: Sendable {
    /// All proposals of the entry, joined into one.
    package let proposal: Proposal
    package let outcome: ProposalOutcome
    /// The command that goes to consensus next; nil if nothing has changed.
    package let command: Command?
    package let timeMicroseconds: Int64
    /// The numbered requests, with the answer that each gets when this entry is committed. The answer is nil if another
    /// entry must follow first.
    package var requests: [(number: RequestNumber, answer: ProposalOutcome?)] = []
}
