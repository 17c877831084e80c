import Basics
import Coordinator
import Glibc
import Identity
import LedgerStore
import PeerTransport
public import Raft
import RaftLog
import Replica
import StateTransfer

/// Makes a stopped node the only voter of its cluster, after the majority of the members is lost for good.
///
/// It appends a membership entry with only this node to the log, in a new term. Raft does not allow this: changes that
/// only the lost members had acknowledged are gone, everything in this log becomes valid, and a former member that
/// starts with its old disk would lead a second cluster of the same name. So the operator must confirm it, and the
/// other members must be wiped before they join again. `RecoveredTimeline` does the rest at the node's next start.
public struct QuorumRecovery: Sendable {
    /// The state of the node's log and the entry to append.
    public struct Plan: Sendable, Equatable {
        public let clusterID: String
        public let node: NodeID
        public let logDirectory: String
        public let lastIndex: LogIndex
        public let lastTerm: Term
        public let hardState: HardState
        /// The voters of the newest membership in the log; nil if the log has none and the founding one is valid.
        public let voters: [NodeID]?

        package init(
            clusterID: String, node: NodeID, logDirectory: String, lastIndex: LogIndex, lastTerm: Term,
            hardState: HardState, voters: [NodeID]?
        ) {
            self.clusterID = clusterID
            self.node = node
            self.logDirectory = logDirectory
            self.lastIndex = lastIndex
            self.lastTerm = lastTerm
            self.hardState = hardState
            self.voters = voters
        }

        /// The index of the new membership.
        public var index: LogIndex { lastIndex.next }
        /// Higher than every term that this node knows.
        public var term: Term { max(hardState.term, lastTerm).next }
    }

    public let clusterID: String
    /// Includes the node's last life.
    public let node: NodeID
    public let logDirectory: String
    private let contact: [UInt8]
    /// Where the node stores its members; nil for nowhere.
    private var directory: DataDirectory?
    private var database: RestoredDatabase?
    private let answeringMembers: @Sendable () -> [NodeID]

    /// - Parameters:
    ///   - contact: the node's address, in the form that memberships store.
    ///   - answeringMembers: returns the other members that can be reached now.
    package init(
        clusterID: String, node: NodeID, logDirectory: String, contact: [UInt8],
        answeringMembers: @escaping @Sendable () -> [NodeID]
    ) {
        self.clusterID = clusterID
        self.node = node
        self.logDirectory = logDirectory
        self.contact = contact
        self.answeringMembers = answeringMembers
    }

    /// Reads a node's configuration. Throws `ConfigurationError`.
    public init(configurationPath: String) throws {
        let configuration = try NodeConfiguration.load(path: configurationPath)
        let directory = try DataDirectory(configuration.dataDirectory)
        // A member that has moved is at one of two addresses.
        var asked = configuration.peers.map { ($0.key, $0.value) }
        for (member, contact) in directory.knownMembers.contacts {
            if let address = MemberContact(decoding: contact)?.address { asked.append((member, address)) }
        }
        let others = asked.filter { $0.0.number != configuration.nodeID.number }
        self.init(
            clusterID: configuration.clusterID,
            node: try NodeIdentity.read(path: directory.identity)?.node ?? configuration.nodeID,
            logDirectory: directory.log,
            contact: configuration.ownContact.encode()
        ) {
            Set(others.filter { PeerProbe.answers(host: $0.1.host, port: $0.1.port) }.map { $0.0 }).sorted()
        }
        self.directory = directory
        database = configuration.ownDatabase
    }

    /// Reads the log. Like every start of the node it trims an incomplete write, and changes nothing else.
    public func plan() throws(QuorumRecoveryError) -> Plan { try withLog(makePlan) }

    /// Appends the membership and returns when it is durable and has been read back.
    ///
    /// - Parameter typedClusterID: the cluster's id as typed by the operator. Protects against a command in the wrong
    ///   terminal.
    public func perform(acceptsDataLoss: Bool, typedClusterID: String?) throws(QuorumRecoveryError) -> Plan {
        guard acceptsDataLoss else { throw .notAccepted }
        guard typedClusterID == clusterID else { throw .otherCluster(typed: typedClusterID, found: clusterID) }
        let answering = answeringMembers()
        guard answering.isEmpty else { throw .membersAnswer(answering) }

        let membership = Membership(voters: [node], outgoing: [], learners: [], contacts: [node: contact])
        let (plan, entry, hardState) = try withLog { log, recovered in
            let plan = try makePlan(log, recovered)
            guard plan.voters != [node] else { throw QuorumRecoveryError.isOnlyVoter(node) }
            if let directory { try RecoveredTimeline(plan).announce(in: directory) }
            // In maintenance the only node would not be ready.
            try directory?.setMaintenance(false)
            let entry = LogEntry(index: plan.index, term: plan.term, kind: .membership, payload: membership.encode())
            let hardState = HardState(term: plan.term, vote: node)
            log.persist(ticket: PersistTicket(1), hardState: hardState, entries: [entry])
            return (plan, entry, hardState)
        }
        // Read the log again as a start of the node would, because the disk may have confirmed a write that it lost.
        let isKept = try withLog { log, recovered in
            try log.entries(from: entry.index, through: entry.index, maxBytes: .max).first == entry
                && recovered.lastIndex == entry.index && recovered.hardState == hardState
        }
        guard isKept else { throw .notKept(logDirectory) }
        // The node now asks only itself when it starts.
        do {
            try directory?.setMembers(membership, index: plan.index)
        } catch {
            throw .log("the members can't be noted: \(error)")
        }
        return plan
    }

    /// The log must be able to bring the tables to its last entry. If PostgreSQL is away and nothing suggests that they are
    /// ahead, the node checks this when it starts.
    private func checkTables(against log: RecoveredLog) throws(QuorumRecoveryError) {
        guard let directory, let database else { return }
        let installation = SnapshotInstallation(dataDirectory: directory.path)
        guard installation.unfinished == nil else {
            throw .tables(
                "it was installing a snapshot. Start it, stop it when it logs \"database ready\", and try again")
        }
        let applied: LogIndex
        do {
            applied = try database.lastEntry().index
        } catch {
            guard installation.isDatabaseAhead else { return }
            throw .tables("its tables may be ahead of its log. Start its PostgreSQL, and try again (\(error))")
        }
        guard applied <= log.lastIndex else { throw .tablesAhead(applied: applied, log: log.lastIndex) }
        guard applied >= log.baseIndex else {
            throw .tables(
                "its tables end with entry \(applied), and its log begins after \(log.baseIndex). Recover another node, "
                    + "or restore a backup")
        }
    }

    private func makePlan(_ log: RaftLog, _ recovered: RecoveredLog) throws -> Plan {
        if try directory?.needsConversion(log, clusterID: clusterID) == true {
            throw QuorumRecoveryError.tables("\(NodeFault.recoveryBeforeConversion)")
        }
        try checkTables(against: recovered)
        var voters: [NodeID]?
        if let place = recovered.outlines.lastIndex(where: { $0.kind == .membership }) {
            let index = recovered.baseIndex.advanced(by: place + 1)
            let entry = try log.entries(from: index, through: index, maxBytes: .max).first
            voters = entry.flatMap { Membership(decoding: $0.payload) }?.voters
        }
        return Plan(
            clusterID: clusterID, node: node, logDirectory: logDirectory, lastIndex: recovered.lastIndex,
            lastTerm: recovered.outlines.last?.term ?? recovered.baseTerm, hardState: recovered.hardState,
            voters: voters)
    }

    /// Opens the log, runs `body` and closes the log. All writes are durable when this returns.
    private func withLog<Value>(
        _ body: (RaftLog, RecoveredLog) throws -> Value
    ) throws(QuorumRecoveryError) -> Value {
        // Opening a missing log would create it.
        let names = (try? FileSystem.names(in: logDirectory)) ?? []
        guard names.contains(where: { $0.hasSuffix(".segment") }) else { throw .nothingToRecover(logDirectory) }
        let failure = Monitor<RaftLogError?>(nil)
        do {
            let (log, recovered) = try RaftLog.open(
                RaftLogOptions(directory: logDirectory, identity: LogIdentity(clusterID: clusterID, nodeID: node)),
                onDurable: { _ in }, onFailure: { error in failure.withLock { $0 = error } })
            let result = Result { try body(log, recovered) }
            // Returns when all writes are durable or have failed.
            log.close()
            let value = try result.get()
            if let failure = failure.withLock({ $0 }) { throw failure }
            return value
        } catch let error as QuorumRecoveryError {
            throw error
        } catch RaftLogError.locked(let directory) {
            throw .nodeRuns(directory)
        } catch {
            throw .log("\(error)")
        }
    }
}

/// Why a quorum was not recovered. Nothing was changed unless a case says otherwise.
public enum QuorumRecoveryError: Error, Equatable, Sendable, CustomStringConvertible {
    /// Another process has the log open.
    case nodeRuns(String)
    /// The directory has no log.
    case nothingToRecover(String)
    /// The operator did not accept a possible loss of data.
    case notAccepted
    case otherCluster(typed: String?, found: String)
    /// These members can be reached and may still have a quorum.
    case membersAnswer([NodeID])
    case isOnlyVoter(NodeID)
    /// The log can't be read or written. It is unchanged, or has the new entry at its end.
    case log(String)
    /// The new entry was not found when the log was read again.
    case notKept(String)
    /// The node's PostgreSQL does not fit its log, for this reason.
    case tables(String)

    static func tablesAhead(applied: LogIndex, log: LogIndex) -> QuorumRecoveryError {
        .tables(
            "its tables have entry \(applied), and its log ends with \(log). Recover another node, or restore a backup")
    }

    public var description: String {
        switch self {
        case .nodeRuns(let directory):
            "\(directory) is in use: the node runs. Stop it first; as long as it runs it may yet find its quorum."
        case .nothingToRecover(let directory):
            "\(directory) holds no log: there is nothing to recover here. Take the node whose log reaches furthest."
        case .notAccepted:
            "Nothing was changed. What only the lost members had acknowledged would be gone: say --accept-data-loss."
        case .otherCluster(let typed, let found):
            typed.map { "This node belongs to cluster \(found), not to \($0). Nothing was changed." }
                ?? "Nothing was changed. Type the cluster's id to show that this is the right one: --cluster-id \(found)"
        case .membersAnswer(let members):
            "Nothing was changed: \(members.map { "\($0)" }.joined(separator: ", ")) can be reached. If a majority of the "
                + "members can be started, start them. If not, stop and wipe every other member first."
        case .isOnlyVoter(let node): "Nothing was changed: \(node) is the only voter already. Start it."
        case .tables(let reason): "This node can't be recovered: \(reason)."
        case .log(let reason): "The log can't be used: \(reason)"
        case .notKept(let directory):
            "\(directory) does not hold what was written to it: its disk can't be trusted. Do not start the node."
        }
    }
}

/// Checks whether anything accepts connections at an address.
package enum PeerProbe {
    /// Blocks for at most `timeoutMilliseconds` for each address of the host.
    package static func answers(host: String, port: Int, timeoutMilliseconds: Int32 = 1_000) -> Bool {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var found: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, String(port), &hints, &found) == 0 else { return false }
        defer { freeaddrinfo(found) }
        var next = found
        while let address = next?.pointee {
            if connects(address, timeoutMilliseconds) { return true }
            next = address.ai_next
        }
        return false
    }

    private static func connects(_ address: addrinfo, _ timeoutMilliseconds: Int32) -> Bool {
        let kind = address.ai_socktype | Int32(SOCK_NONBLOCK.rawValue) | Int32(SOCK_CLOEXEC.rawValue)
        let descriptor = socket(address.ai_family, kind, address.ai_protocol)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        if connect(descriptor, address.ai_addr, address.ai_addrlen) == 0 { return true }
        guard errno == EINPROGRESS else { return false }
        var waiting = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
        guard poll(&waiting, 1, timeoutMilliseconds) == 1 else { return false }
        var code: Int32 = 0
        var size = socklen_t(MemoryLayout<Int32>.size)
        return getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &code, &size) == 0 && code == 0
    }
}
