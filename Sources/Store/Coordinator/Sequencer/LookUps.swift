import Basics
import Ledger
import Logging
import Synchronization

/// What PostgreSQL has answered about the payments that a proposal names.
struct StoredPayments: Sendable {
    fileprivate var known: KnownPayments
    /// The committed `PrivacyState.deletions` when the look-up began.
    fileprivate let deletions: UInt64

    mutating func reseal(by resealer: Resealer) {
        for (id, payment) in known.payments { known.payments[id]?.body = resealer.body(payment.body, of: id) }
    }
}

/// The leader's questions to its PostgreSQL, and the check of whether an answer still holds.
///
/// The entry of a label, a review or a late outcome carries its payment, because followers must apply it without a database.
/// The state holds no payments, and the leader can't wait for PostgreSQL. So the proposal leaves the queue with a question,
/// and returns with the answer. Other entries come in between, and can outdate that answer in three ways:
///
/// 1. They label or review the payment, or report its outcome. The state remembers such facts for a while (`Recent`), and
///    adds them to the answer. If it has forgotten an entry that PostgreSQL did not have yet, the proposal is refused, and
///    the client tries again.
/// 2. They amend the payment's body. The state knows only the new length, so the leader asks again.
/// 3. They delete payments. An entry must not bring an erased payment back, and only PostgreSQL knows which are gone, so
///    the leader asks again. A job that deletes step after step would void every answer. It therefore calls `letPass`.
package final class LookUps: Sendable {
    enum Answer {
        case valid(KnownPayments)
        /// The leader has not asked yet, or must ask again.
        case missing
        /// PostgreSQL lacks one of the payments, or something that the state has forgotten.
        case behind

        var isMissing: Bool { if case .missing = self { true } else { false } }
    }

    /// The pause in `letPass`, which is long enough for a look-up and its entry.
    private static let passingTime = Duration.milliseconds(100)

    private let database: any LedgerDatabase
    private let maximumBodyBytes: Int
    private let logger: Logger
    private let wasVoidedByDeletion = Atomic(false)

    init(_ database: any LedgerDatabase, maximumBodyBytes: Int, logger: Logger) {
        self.database = database
        self.maximumBodyBytes = maximumBodyBytes
        self.logger = logger
    }

    /// Asks PostgreSQL, and passes the proposal with the answer to `requeue`. If PostgreSQL can't answer, payments are
    /// queued again without an answer, and other proposals are refused.
    ///
    /// - Parameter committed: the control state without the pending entries, which PostgreSQL can't have.
    func ask(
        _ question: LookUp, for proposal: QueuedProposal, committed: ControlState,
        requeue: @escaping @Sendable (QueuedProposal) -> Void
    ) {
        let deletions = committed.privacy.deletions
        if let earlier = proposal.stored, earlier.deletions != deletions {
            wasVoidedByDeletion.store(true, ordering: .relaxed)
        }
        database.lookUp(question) { [self] result in
            var answered = proposal
            answered.wasLookedUp = true
            switch result {
            case .success(let answer):
                answered.known = answer.duplicates
                answered.stored = answer.payments.map { StoredPayments(known: $0, deletions: deletions) }
                if answered.stored != nil { answered.sealingKey = nil }
                if isTooLarge(answered, naming: question.payments) {
                    return proposal.reply(.refused(.tooLarge))
                }
                requeue(answered)
            case .failure(let error):
                logger.warning("a look-up in PostgreSQL failed", metadata: ["error": "\(error)"])
                if proposal.proposal.isPayments {
                    requeue(answered)
                } else {
                    proposal.reply(.refused(.lookUpUnavailable))
                }
            }
        }
    }

    /// Checks whether the answer to the proposal's look-up still holds for these payments in the current state.
    func answer(to proposal: QueuedProposal, about ids: [TransactionID], in state: LedgerState) -> Answer {
        guard let stored = proposal.stored, !state.hasAmended(stored.known) else { return .missing }
        guard stored.deletions == state.privacy.deletions else { return .missing }
        return state.isCovered(by: stored.known, payments: ids) ? .valid(stored.known) : .behind
    }

    /// A job calls this before each deletion. It waits for a moment if the last deletion has voided an answer.
    package func letPass() async throws {
        guard wasVoidedByDeletion.exchange(false, ordering: .relaxed) else { return }
        try await Task.sleep(for: Self.passingTime)
    }

    /// Whether the bodies of these payments exceed an entry. The proposal's entry would hold them, and own fields can
    /// make them large.
    private func isTooLarge(_ proposal: QueuedProposal, naming ids: [TransactionID]) -> Bool {
        guard let stored = proposal.stored?.known.payments else { return false }
        var own: [TransactionID: Int] = [:]
        if case .import(let batch) = proposal.proposal {
            for record in batch.records { own[record.id] = record.body.count }
        }
        let bytes = ids.reduce(own.values.reduce(0, +)) { $0 + (stored[$1]?.body.count ?? own[$1] ?? 0) }
        return bytes > maximumBodyBytes
    }
}
