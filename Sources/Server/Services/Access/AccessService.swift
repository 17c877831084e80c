public import API
import Basics
public import Coordinator
import Detection
public import Ledger
import Logging
import Raft
package import RaftLog
public import Security
import Synchronization

/// The uses and revocations of tokens, and four eyes.
public final class AccessService: LedgerService {
    let coordinator: Coordinator
    package let tokenUses: TokenUseRecorder
    /// From the part of the log that this node had at its start and has not applied again yet.
    private let recalled = Mutex<(revocations: Revocations, index: LogIndex, term: Term)?>(nil)

    package init(_ coordinator: Coordinator) {
        self.coordinator = coordinator
        tokenUses = TokenUseRecorder(coordinator)
    }

    /// Lets the revocations in these entries count before they are applied. A node applies what follows its checkpoint
    /// only once it hears a leader, and must not accept meanwhile what it has refused before its start.
    package func recallRevocations(in entries: [LogEntry]) {
        for entry in entries where entry.kind == .command {
            guard let change = Command.change(in: entry.payload, as: AccessChange.self) else { continue }
            var all = recalled.withLock { $0?.revocations } ?? Revocations()
            switch change {
            case .revoke(let revocation): _ = all.add(revocation)
            case .lift(let target): _ = all.lift(target)
            default: continue
            }
            recalled.withLock { $0 = (all, entry.index, entry.term) }
        }
    }

    /// Every request with a token asks this.
    public func isRevoked(_ principal: Principal) -> Bool {
        let isRecalled = recalled.withLock { recalled in
            guard let (revocations, index, term) = recalled else { return false }
            // After a later term's entry, none of the recalled ones is still to come.
            if coordinator.stateIndex >= index || coordinator.stateTerm > term { recalled = nil }
            return recalled != nil && revocations.covers(principal)
        }
        return isRecalled || coordinator.known { $0.revocations.covers(principal) }
    }

    /// Returns what is revoked, and who has used the cluster.
    public func revocations(consistency: ReadConsistency) async throws(BackendError) -> RevocationCollection {
        let state = try await coordinator.control(consistency)
        return RevocationCollection(state.revocations, tokenUses.addingUnreported(to: state.tokenUses))
    }

    /// Returns once the change is committed on a majority and counts at this node. It is safe to repeat.
    public func changeAccess(_ change: AccessChange, author: Author) async throws(BackendError) -> AccessReceipt {
        let made = try await coordinator.change(change, by: author)
        var receipt = AccessReceipt(changed: made.outcome == .changed, logIndex: made.index)
        receipt.approval = try Self.heldRequest(made.outcome)
        if case .close(let id, .emergency, let reason, _) = change, author.first == nil {
            coordinator.logger.warning(
                "emergency: a change was made without a second person",
                metadata: ["subject": "\(author.name)", "request": "\(id)", "reason": "\(reason)"])
        }
        _ = try? await coordinator.control()
        return receipt
    }

    /// The request that waits, if any. Throws for a refusal.
    static func heldRequest(_ outcome: AccessOutcome) throws(BackendError) -> UInt64? {
        switch outcome {
        case .changed, .unchanged: return nil
        case .held(let id, _): return id
        case .refused(let refusal, let detail): throw error(refusal, detail)
        }
    }

    private static func error(_ refusal: AccessOutcome.Refusal, _ detail: String) -> BackendError {
        switch refusal {
        case .upgradeUnfinished:
            .conflict(code: .upgradeNotFinished, detail: "revocations and four eyes need the new formats")
        case .tooManyRevocations: .conflict(code: .tooManyRevocations, detail: detail)
        case .tooManyRequests: .conflict(code: .tooManyApprovals, detail: detail)
        case .unknownRequest: .notFound(what: detail)
        case .closed: .conflict(code: .approvalClosed, detail: detail)
        case .stale: .conflict(code: .approvalStale, detail: detail)
        case .ownRequest: .conflict(code: .secondPersonNeeded, detail: detail)
        case .othersRequest: .conflict(code: .notYourRequest, detail: detail)
        }
    }

    // MARK: Requests

    /// - Parameter wanted: nil for all.
    public func approvals(
        in wanted: ChangeRequest.State?, limit: Int, consistency: ReadConsistency
    ) async throws(BackendError) -> ApprovalCollection {
        try await coordinator.read(consistency) { state, _ in
            let all = (state.approvals.closed + state.approvals.pending).reversed()
            let found = all.filter { wanted == nil || $0.state == wanted }.prefix(limit)
            return ApprovalCollection(
                required: state.approvals.isRequired, requests: found.map { ApprovalRequest($0, state) })
        }
    }

    /// A pending one has its details.
    public func approval(_ id: UInt64, consistency: ReadConsistency) async throws(BackendError) -> ApprovalRequest {
        let found = try await coordinator.read(consistency) { state, _ in
            state.approvals[id].map { (view: ApprovalRequest($0, state), change: $0.change, registry: state.registry) }
        }
        guard let found else { throw .notFound(what: "request \(id)") }
        var view = found.view
        if let change = found.change { view.details = try details(of: change, found.registry) }
        return view
    }

    private func details(
        of change: RegistryChange, _ registry: DetectionRegistry
    ) throws(BackendError) -> ApprovalRequest.Details? {
        var details = ApprovalRequest.Details()
        func texts(_ values: [ListedValue]) throws(BackendError) -> [String] {
            var texts: [String] = []
            for value in values { texts.append(try open(value.sealed, value.key)) }
            return texts
        }
        func stored(in name: String, where isMeant: (UInt64) -> Bool) throws(BackendError) -> [String] {
            try texts(registry.list(name)?.page(offset: 0, limit: .max).map(\.value).filter { isMeant($0.key) } ?? [])
        }
        func add(_ values: [ListedValue], _ given: ListEntryDetails) throws(BackendError) {
            details.entries = try texts(values)
            if let reason = given.reason { details.reason = try open(reason.sealed, reason.key) }
            details.until = given.until.map { $0 == ListEntryDetails.never ? "never" : RFC3339.text($0) }
        }
        switch change {
        case .putRules(let text, let comment, _, _):
            (details.rules, details.comment) = (text, comment)
            details.activeRules = registry.activeRulesText ?? registry.program.text
        case .putList(let name, let kind, let description, let values, let given):
            (details.kind, details.description) = (kind.name, description)
            try add(values, given)
            let kept = Set(values.map(\.key))
            details.removed = try stored(in: name) { !kept.contains($0) }
        case .addToList(_, let values, let given): try add(values, given)
        case .removeFromList(let name, let keys):
            details.removed = try texts(registry.list(name)?.entries(of: keys).map(\.value) ?? [])
        case .deleteList(let name): details.removed = try stored(in: name) { _ in true }
        case .changePlaceholders(let change):
            let before = registry.placeholders.values(for: change.field)
            let after = change.applied(to: registry.placeholders, in: registry.version).values(for: change.field)
            details.entries = after.filter { !before.contains($0) }
            details.removed = before.filter { !after.contains($0) }
        default: return nil
        }
        return details
    }
}

extension ApprovalRequest {
    fileprivate init(_ request: ChangeRequest, _ ledger: LedgerState) {
        self.init(
            id: request.id, state: "\(request.state)", summary: request.summary, requestedBy: request.author,
            requestedAt: RFC3339.text(request.timeMicroseconds))
        if request.state == .pending { expiresAt = RFC3339.text(request.expiresAtMicroseconds) }
        stale = ledger.control.staleness(of: request)
        closedBy = request.closedBy
        closedAt = request.closedAtMicroseconds.map(RFC3339.text)
        reason = request.note.isEmpty ? nil : request.note
        version = request.version
    }
}
