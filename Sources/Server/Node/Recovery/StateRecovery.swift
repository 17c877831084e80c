import API
import Basics
import Coordinator
import Detection
import Dispatch
import Ledger
import Logging
import Raft

/// Finds the state with which a node starts, also after its store was found damaged.
///
/// A node can neither judge nor apply entries without a record, so it restarts as soon as it reads damage. Checkpoints
/// share files with the store, and may have the same damage. That start therefore reads each checkpoint's records whole
/// before it uses one. A wrong read may not last, so a damaged checkpoint stays as it is until a sound state is found.
///
/// If the log reaches back to no sound checkpoint, the state is lost:
///
/// - The only voter computes it again from its PostgreSQL, by the `Conversion`.
/// - Any other node only votes and replicates: its log is whole, and the others may need it for their majority. Once the
///   leader says that they don't, it begins a new life, and gets the state with a snapshot.
///
/// Both need the head of a checkpoint, which has the settings and the members. Without one the node withdraws.
struct StateRecovery {
    private static let isEnding = DispatchSemaphore(value: 1)

    let storage: StateStorage
    private let directory: DataDirectory
    private let clusterID: String
    private let isOnlyVoter: Bool
    private let end: ProcessEnd

    init(_ configuration: NodeConfiguration, end: ProcessEnd) {
        var storage = configuration.stateStorage
        storage.onFailure = { error in
            // Several readers may fail at once. The others wait here for the end of the process.
            Self.isEnding.wait()
            // Records that pass their checksums and can't be decoded would be the same at every node.
            guard case FileError.damaged = error else { end.fail(error) }
            end.logger.critical("the state's store is damaged, so the node restarts", metadata: ["error": "\(error)"])
            do { try end.directory.setStateDamage("\(error)") } catch { end.fail(error) }
            end.restart()
        }
        self.storage = storage
        self.end = end
        directory = end.directory
        clusterID = configuration.clusterID
        isOnlyVoter = directory.isOnlyVoter(configuration)
    }

    /// Returns the state to go on with. It is empty if the state is lost.
    ///
    /// - Parameter logBase: the index before the log's first entry.
    func start(founding: Membership, logBase: LogIndex, history: History) throws -> (CommittedState, LostState?) {
        if let sound = try newestState(founding: founding, logBase: logBase) {
            guard let damage = directory.stateDamage else { return (sound, nil) }
            history.record(
                .content, term: .zero, index: nil, "the state is rebuilt after entry \(sound.index): \(damage)")
            try directory.setStateDamage(nil)
            return (sound, nil)
        }
        let head = try LedgerCheckpoint.newest(in: directory.checkpoints, clusterID: clusterID).checkpoint
        guard let damage = directory.stateDamage, let head, head.index >= logBase else {
            end.withdraw(
                because: "the log begins after entry \(logBase), and \(directory.checkpoints) has no checkpoint since "
                    + "that can be read")
        }
        if isOnlyVoter { end.convert(because: "its state is lost, and PostgreSQL has the payments. \(damage)") }
        let problem =
            "this node's state is lost. It only votes until the others are well, and then gets a copy. \(damage)"
        end.logger.critical("the state can't be rebuilt", metadata: ["reason": "\(problem)"])
        history.record(.content, term: .zero, index: nil, problem)
        return (emptyState(founding), LostState(problem: problem, index: head.index, membership: head.membership))
    }

    /// From the newest sound checkpoint that the log reaches back to; nil if there is none.
    func newestState(founding: Membership, logBase: LogIndex) throws -> CommittedState? {
        storage.removeLeftovers()
        var damaged: [String] = []
        var sound: CommittedState?
        for path in try LedgerCheckpoint.paths(in: directory.checkpoints) where sound == nil {
            do {
                let checkpoint = try LedgerCheckpoint.loadWithSpare(path: path, clusterID: clusterID) { report($0) }
                guard checkpoint.index >= logBase else { break }
                sound = try open(checkpoint)
            } catch let error as FileError {
                guard case .damaged = error else { throw error }
                report(error)
                damaged.append(path)
            }
        }
        guard let state = sound ?? (logBase == .zero ? emptyState(founding) : nil) else { return nil }
        for path in damaged { try directory.setAside(checkpoint: path) }
        return state
    }

    private func open(_ checkpoint: LedgerCheckpoint) throws -> CommittedState {
        do {
            if directory.stateDamage != nil { try readRecords(of: checkpoint) }
            return CommittedState(
                state: try checkpoint.open(in: directory.checkpoints, storage), term: checkpoint.term,
                membership: checkpoint.membership)
        } catch FileError.damaged(let path, let reason) {
            let error = FileError.damaged(path: path, reason: reason)
            try directory.setStateDamage("\(error)")
            throw error
        }
    }

    private func readRecords(of checkpoint: LedgerCheckpoint) throws {
        let records = try checkpoint.open(in: directory.checkpoints, storage.secondary).records
        for shard in 0..<RecordKey.shardCount { try records.stored.scrub(shard: shard) }
    }

    private func emptyState(_ founding: Membership) -> CommittedState {
        CommittedState(state: storage.emptyState(), term: .zero, membership: founding)
    }

    private func report(_ damage: FileError) {
        end.logger.error("unreadable checkpoint", metadata: ["error": "\(damage)"])
    }
}

/// What consensus needs of a checkpoint whose records are damaged.
struct LostState: Sendable {
    let problem: String
    let index: LogIndex
    let membership: Membership
}
