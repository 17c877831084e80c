package import API
import Basics
package import Conversion
import Coordinator
package import Gateway
import Identity
import Logging
import Raft
import Replica
import StateTransfer
import Synchronization

/// Messages between nodes about membership and leadership, in addition to those of the cores.
package enum ClusterMessage: Codable, Equatable, Sendable {
    /// Sent by a node with an empty disk that asks to join, and by a member that is not where the membership says: the
    /// addresses where it is reached, and the `ClusterVersion` that it knows.
    /// `timeline` is the root of the timeline that its database holds.
    case application(address: String, url: String, version: UInt8, timeline: String? = nil)
    /// Why the node is not admitted yet. With an index: the node is not in the committed membership of that entry.
    case answer(reason: String, membershipIndex: UInt64? = nil)
    /// Sent regularly by each member to the leader: whether the member could take over the leadership, and the addresses
    /// of members, by their ids, that it reaches elsewhere than the membership says.
    case readiness(Bool, version: UInt8, relocated: [String: String]? = nil, hasBackupTarget: Bool? = nil)
    /// Sent regularly by a node whose state, database or data directory is lost or outdated. It asks whether the node may
    /// give up its log.
    case stateIsLost
    /// The leader's answer: the other voters are a majority that is up to date.
    case mayBeginNewLife
    /// Sent regularly by a leader that can store no payment. See `StoringWatch`.
    case notStoring(String)
    /// Sent to the leader by a node that got an operator's request.
    case request(id: UInt64, ClusterOperation)
    case response(id: UInt64, ClusterResponse)
    /// Each member asks the others for their time. `asked` is the monotonic time of the question.
    case clockQuestion(asked: Int64)
    case clockAnswer(asked: Int64, time: Int64)
    /// See `ConversionRoll`. It names the sender's version, because only nodes of one version can convert together. The
    /// previous release does not know it, so only a node that must convert sends it unasked.
    case conversionStage(ConversionStage, version: UInt8)

    /// A frame of kind `cluster` with JSON content, because these messages are few and small.
    package func frame() -> [UInt8] {
        guard let json = try? JSONDocument.encode(self) else { preconditionFailure("a message can be encoded") }
        return PeerFrame.encode(cluster: json)
    }
}

extension NodeConfiguration {
    /// Says where this node is.
    func application(timeline: String? = nil) -> ClusterMessage {
        .application(
            address: "\(ownContact.address)", url: ownContact.url, version: ClusterVersion.latest.rawValue,
            timeline: timeline)
    }
}

/// Receives cluster events on the event loop and forwards each to the part of the node that handles it.
final class ClusterEvents: ClusterDelegate, NodePart {
    let core: NodeCore
    private let membershipManager: MembershipManager
    private let administrator: ClusterAdministrator
    private let upgrade: Upgrade
    private let clockWatch: ClockWatch
    private let backupsEnd: BackupsEnd
    private let storingWatch: StoringWatch
    private let bootClaimDriver: BootClaimDriver
    private let lastLeaderTerm = Mutex<Term>(.zero)

    init(
        _ core: NodeCore, membershipManager: MembershipManager, administrator: ClusterAdministrator, upgrade: Upgrade,
        clockWatch: ClockWatch, backupsEnd: BackupsEnd, storingWatch: StoringWatch, bootClaimDriver: BootClaimDriver
    ) {
        self.core = core
        self.membershipManager = membershipManager
        self.administrator = administrator
        self.upgrade = upgrade
        self.clockWatch = clockWatch
        self.backupsEnd = backupsEnd
        self.storingWatch = storingWatch
        self.bootClaimDriver = bootClaimDriver
    }

    func statusChanged(_ status: Status) {
        guard let leader = status.leader else { return }
        // A leader takes nothing before it has heard a majority's clocks.
        clockWatch.askIfUnknown()
        let isNew = lastLeaderTerm.withLock { term in
            defer { term = max(term, status.term) }
            return status.term > term
        }
        if isNew { history.record(.leader, term: status.term, index: nil, "\(leader) leads") }
    }

    func membershipChanged(_ membership: Membership, index: LogIndex, isCommitted: Bool) {
        if isCommitted, index > .zero { history.record(.membership, term: .zero, index: index, "\(membership)") }
        // Called directly, because tasks might change the order.
        bootClaimDriver.assumeIsolated { $0.membershipChanged(membership, index: index, isCommitted: isCommitted) }
    }

    func snapshotInstalled(_ outline: SnapshotOutline) {
        // If the file stays, a repair ends the finding.
        Task { try? scrubber.damageReport.clear(because: "a snapshot has replaced all tables") }
        history.record(.snapshot, term: outline.term, index: outline.index, "installed, \(outline.byteCount) bytes")
    }

    func received(_ message: BootMessage, from node: NodeID) {
        bootClaimDriver.assumeIsolated { $0.received(message, from: node) }
    }

    func peerConnected(_ node: NodeID) { bootClaimDriver.assumeIsolated { $0.peerConnected(node) } }
    func peerLost(_ node: NodeID) { bootClaimDriver.assumeIsolated { $0.peerLost(node) } }

    func received(_ content: [UInt8], from node: NodeID) {
        do {
            switch try JSONDocument.decode(Incoming.self, from: content) {
            case .cluster(let message): received(message, from: node)
            case .scrub(let message): scrubber.received(message, from: node)
            }
        } catch {
            logger.error("dropped a malformed message", metadata: ["peer": "\(node)", "error": "\(error)"])
        }
    }

    /// Two types of message share the frames of kind `cluster`. The names of their cases differ.
    private enum Incoming: Decodable {
        case cluster(ClusterMessage)
        case scrub(ScrubMessage)

        init(from decoder: any Decoder) throws {
            if let message = try? ClusterMessage(from: decoder) {
                self = .cluster(message)
            } else {
                self = .scrub(try ScrubMessage(from: decoder))
            }
        }
    }

    private func received(_ message: ClusterMessage, from node: NodeID) {
        switch message {
        case .application(let address, let url, let version, let timeline):
            Task {
                await membershipManager.applied(node, address: address, url: url, version: version, timeline: timeline)
            }
        case .answer(_, let index?): membershipManager.noteRemoval(by: LogIndex(index))
        case .answer(let reason, nil):
            logger.notice("not admitted yet", metadata: ["peer": "\(node)", "reason": "\(reason)"])
        case .readiness(let isReady, let version, let relocated, let hasBackupTarget):
            backupsEnd.heard(from: node, hasTarget: hasBackupTarget)
            upgrade.heard(from: node, version: version)
            Task { await membershipManager.heard(from: node, isReady: isReady, relocated: relocated ?? [:]) }
        case .stateIsLost: Task { await membershipManager.heardOfLostState(at: node) }
        case .mayBeginNewLife: core.giveUpLostData()
        case .notStoring(let detail): storingWatch.heard(detail)
        case .request(let id, let request): Task { await administrator.perform(request, id: id, for: node) }
        case .response(let id, let response): administrator.answered(id, response)
        case .conversionStage(let stage, let version):
            bootClaimDriver.assumeIsolated { $0.heard(stage, version: version, from: node) }
        case .clockQuestion(let asked): clockWatch.answer(node, asked: asked)
        case .clockAnswer(let asked, let time): clockWatch.heard(time, from: node, asked: asked)
        }
    }
}

/// The leader's answer to an operation.
package enum ClusterResponse: Codable, Equatable, Sendable {
    case membership(MembershipReceipt)
    case transfer(TransferReceipt)
    case upgrade(UpgradeReceipt)
    case conflict(code: String, detail: String)
    case unavailable(reason: String)
    /// The operation may or may not have been performed.
    case unknown

    init(_ work: () async throws(BackendError) -> ClusterReceipt) async {
        do throws(BackendError) {
            switch try await work() {
            case .membership(let receipt): self = .membership(receipt)
            case .transfer(let receipt): self = .transfer(receipt)
            case .upgrade(let receipt): self = .upgrade(receipt)
            case .maintenance, .repair: self = .unknown
            }
        } catch .conflict(let code, let detail) {
            self = .conflict(code: code.rawValue, detail: detail)
        } catch .unavailable(let reason, _) {
            self = .unavailable(reason: reason)
        } catch {
            self = .unknown
        }
    }

    func receipt() throws(BackendError) -> ClusterReceipt {
        switch self {
        case .membership(let receipt): return .membership(receipt)
        case .transfer(let receipt): return .transfer(receipt)
        case .upgrade(let receipt): return .upgrade(receipt)
        case .conflict(let code, let detail):
            guard let code = ConflictCode(rawValue: code) else { throw .internal("unknown conflict \(code)") }
            throw .conflict(code: code, detail: detail)
        case .unavailable(let reason): throw .unavailable(reason: reason, retryAfterSeconds: 1)
        case .unknown: throw .deadlineExceeded
        }
    }
}
