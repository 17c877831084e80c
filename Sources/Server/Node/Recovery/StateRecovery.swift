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
/// before it uses one. If the log reaches back to none that is sound, the state is lost. The node then only votes and
/// replicates: its log is whole, and the others may need it for their majority. Once the leader says that they don't,
/// it begins a new life, and gets the state with a snapshot. Without a checkpoint's head it can't vote, because that
/// has the members. So it begins the new life at once.
struct StateRecovery {
    private static let isEnding = DispatchSemaphore(value: 1)

    let storage: StateStorage
    private let directory: DataDirectory
    private let clusterID: String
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
    }

    /// From the newest checkpoint that is sound. Damaged ones are set aside.
    func newestState(founding: Membership) throws -> CommittedState {
        storage.removeLeftovers()
        while true {
            let (checkpoint, damaged) = try LedgerCheckpoint.newest(in: directory.checkpoints, clusterID: clusterID)
            for damage in damaged { setAside(damage) }
            guard let checkpoint else {
                return CommittedState(state: storage.emptyState(), term: .zero, membership: founding)
            }
            do {
                if directory.stateDamage != nil { try readRecords(of: checkpoint) }
                return CommittedState(
                    state: try checkpoint.open(in: directory.checkpoints, storage), term: checkpoint.term,
                    membership: checkpoint.membership)
            } catch FileError.damaged(let path, let reason) {
                try directory.setStateDamage("\(FileError.damaged(path: path, reason: reason))")
                let file = "\(directory.checkpoints)/\(LedgerCheckpoint.fileName(index: checkpoint.index))"
                setAside(.damaged(path: file, reason: "in its records: \(reason)"))
                guard !FileSystem.exists(file) else { throw FileError.damaged(path: path, reason: reason) }
            }
        }
    }

    private func readRecords(of checkpoint: LedgerCheckpoint) throws {
        let records = try checkpoint.open(in: directory.checkpoints, storage.secondary).records
        for shard in 0..<RecordKey.shardCount { try records.stored.scrub(shard: shard) }
    }

    private func setAside(_ damage: FileError) {
        end.logger.error("unreadable checkpoint, set aside", metadata: ["error": "\(damage)"])
        directory.setAside(damage)
    }

    /// Ends the repair, if this start is one. Returns nil unless the state is lost and other voters can go on.
    ///
    /// - Parameter logBase: the index before the log's first entry.
    func finish(with newest: CommittedState, logBase: LogIndex, history: History) throws -> LostState? {
        guard logBase > newest.index else {
            guard let damage = directory.stateDamage else { return nil }
            history.record(
                .content, term: .zero, index: nil, "the state is rebuilt after entry \(newest.index): \(damage)")
            try directory.setStateDamage(nil)
            return nil
        }
        guard directory.knownMembers.voters.count > 1 else { return nil }
        let heads = try FileSystem.names(in: directory.checkpoints).filter { $0.hasSuffix(".damaged") }.sorted()
            .compactMap { try? LedgerCheckpoint.load(path: "\(directory.checkpoints)/\($0)", clusterID: clusterID) }
        guard let damage = directory.stateDamage, let head = heads.last, head.index >= logBase else {
            end.giveUpState(because: "its log starts after entry \(logBase), and no checkpoint since can be read")
        }
        let problem =
            "this node's state is lost. It only votes until the others are well, and then gets a copy. \(damage)"
        end.logger.critical("the state can't be rebuilt", metadata: ["reason": "\(problem)"])
        history.record(.content, term: .zero, index: nil, problem)
        return LostState(problem: problem, index: head.index, membership: head.membership)
    }
}

extension ProcessEnd {
    func giveUpState(because reason: String) -> Never {
        // The damaged records would take the room that the new ones need.
        try? LedgerCheckpoint.removeUnusedFolders(in: directory.checkpoints)
        beginNewLife(because: reason)
    }
}

/// What consensus needs of a checkpoint whose records are damaged.
struct LostState: Sendable {
    let problem: String
    let index: LogIndex
    let membership: Membership
}
