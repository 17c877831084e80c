public import API
import Basics
import Detection
public import Ledger
import Logging
import Raft
package import RaftLog
public import Security
import Synchronization

/// The revocations and approvals that this node knows, for other threads than the sequencer's.
package struct PublishedAccess: Sendable {
    package private(set) var revocations = Revocations()
    package private(set) var approvals = Approvals()
    /// From the part of the log that this node had at its start and has not folded again yet.
    private var recalled: (revocations: Revocations, index: LogIndex, term: Term)?

    /// - Parameter term: of the last entry that the state has. After a later term's entry, none of the recalled ones is
    ///   still to come.
    mutating func adopt(_ state: LedgerState, term: Term) {
        (revocations, approvals) = (state.revocations, state.approvals)
        if let recalled, state.applied >= recalled.index || term > recalled.term { self.recalled = nil }
    }

    mutating func recall(_ entries: [LogEntry]) {
        for entry in entries where entry.kind == .command && Command.isAccess(entry.payload) {
            guard case .access(_, _, let change)? = try? Command.decode(entry.payload) else { continue }
            var all = recalled?.revocations ?? Revocations()
            switch change {
            case .revoke(let revocation): _ = all.add(revocation)
            case .lift(let target): _ = all.lift(target)
            default: continue
            }
            recalled = (all, entry.index, entry.term)
        }
    }

    func covers(_ principal: Principal) -> Bool {
        revocations.covers(principal) || recalled?.revocations.covers(principal) == true
    }
}

extension Coordinator {
    /// Never waits.
    package var publishedAccess: PublishedAccess { sequencer.publishedAccess.withLock { $0 } }

    /// Lets the revocations in these entries count before they are folded. A node folds what follows its checkpoint
    /// only once it hears a leader, and must not accept meanwhile what it has refused before its start.
    package func recallRevocations(in entries: [LogEntry]) { sequencer.publishedAccess.withLock { $0.recall(entries) } }

    public func isRevoked(_ principal: Principal) -> Bool {
        sequencer.publishedAccess.withLock { $0.covers(principal) }
    }

    public func revocations(consistency: ReadConsistency) async throws(BackendError) -> Revocations {
        try await read(consistency) { state, _ in state.revocations }
    }

    /// Returns once the change is committed on a majority and counts at this node. It is safe to repeat.
    public func changeAccess(_ change: AccessChange, author: String) async throws(BackendError) -> AccessReceipt {
        guard clusterVersion >= .v0_2 else { throw Self.error(.upgradeUnfinished, "") }
        let (index, answer) = try await carry(.access(author: Self.bounded(author: author), change))
        guard case .access(let outcome) = answer else { throw .internal("no outcome for a change of access") }
        var receipt = AccessReceipt(changed: outcome == .changed, logIndex: index.rawValue)
        receipt.approval = try Self.heldRequest(outcome)
        if case .close(let id, .emergency, let reason, _) = change {
            logger.warning(
                "emergency: a change was made without a second person",
                metadata: ["subject": "\(author)", "request": "\(id)", "reason": "\(reason)"])
        }
        _ = try? await read(.linearizable) { _, _ in true }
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
        try await read(consistency) { state, _ in
            let all = (state.approvals.closed + state.approvals.pending).reversed()
            let found = all.filter { wanted == nil || $0.state == wanted }.prefix(limit)
            return ApprovalCollection(
                required: state.approvals.isRequired, requests: found.map { ApprovalRequest($0, state) })
        }
    }

    /// A pending one has its details.
    public func approval(_ id: UInt64, consistency: ReadConsistency) async throws(BackendError) -> ApprovalRequest {
        let found = try await read(consistency) { state, _ in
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
            details.activeRules = registry.activeRulesText ?? RuleProgram.standardText
        case .putList(let name, let kind, let description, let values, let given):
            (details.kind, details.description) = (kind.name, description)
            try add(values, given)
            let kept = Set(values.map(\.key))
            details.removed = try stored(in: name) { !kept.contains($0) }
        case .addToList(_, let values, let given): try add(values, given)
        case .removeFromList(let name, let keys):
            let gone = Set(keys)
            details.removed = try stored(in: name) { gone.contains($0) }
        case .deleteList(let name): details.removed = try stored(in: name) { _ in true }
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
        stale = ledger.staleness(of: request)
        closedBy = request.closedBy
        closedAt = request.closedAtMicroseconds.map(RFC3339.text)
        reason = request.note.isEmpty ? nil : request.note
        version = request.version
    }
}
