public import API
import Basics
public import Coordinator
import Detection
public import Ledger
public import LedgerStore
package import Raft
import Security

/// One page of all that the cluster has about a customer.
public struct UserExport: Sendable {
    /// Payments come first, then dead letters.
    public enum Cursor: Sendable, CustomStringConvertible {
        case payments(TransactionCursor)
        case deadLetters(EntryPosition)

        public var description: String {
            switch self {
            case .payments(let cursor): "\(cursor)"
            case .deadLetters(let position): "\(position)"
            }
        }
    }

    /// These three are on the first page.
    public var profile: UserProfileAnswer?
    public var hold: Hold?
    public var lists: [ListSummary] = []
    public var payments: [TransactionView] = []
    /// Of these payments, like the alerts.
    public var labels: [(id: TransactionID, label: StoredLabel)] = []
    public var alerts: [(alert: AlertView, reviews: [AlertReview])] = []
    public var deadLetters: [DeadLetterView] = []
    public var next: Cursor?

    public init() {}
}

/// Retention, and the holds, erasures and exports of single customers.
public struct PrivacyService: LedgerService {
    let coordinator: Coordinator

    private static let paymentsPerExport = 500

    /// Throws for a refusal.
    private func make(
        _ change: PrivacyChange, by author: Author, memo: [UInt8]
    ) async throws(BackendError) -> Committed<PrivacyOutcome> {
        let made = try await coordinator.change(change, by: author, memo: memo)
        switch made.outcome {
        case .changed, .unchanged, .stale: return made
        case .held: throw .conflict(code: .legalHold, detail: "nothing was erased")
        case .tooManyHolds: throw .conflict(code: .tooManyHolds, detail: "there are \(PrivacyState.holdsKept)")
        case .tooManyErasures:
            throw .unavailable(
                reason: "\(PrivacyState.erasuresKept) erasures wait for the backup or for the readers of Kafka",
                retryAfterSeconds: 60)
        }
    }

    // MARK: Retention

    public func retentionPolicy() async throws(BackendError) -> RetentionAnswer {
        RetentionAnswer(try await coordinator.control().privacy.retention)
    }

    public func setRetention(_ policy: RetentionPolicy?, author: Author) async throws(BackendError) -> SettingReceipt {
        let made = try await make(.setRetention(policy), by: author, memo: policy.encoded)
        var receipt = SettingReceipt(changed: made.outcome == .changed, logIndex: made.index)
        receipt.retention = try made.memo(as: RetentionPolicy?.self).map(RetentionAnswer.init)
        return receipt
    }

    /// Says in a sentence what a stricter policy would delete at once. Nil if it deletes nothing that the present one keeps.
    public func immediateDeletion(by policy: RetentionPolicy) async throws(BackendError) -> String? {
        if let present = try await coordinator.control().privacy.retention, policy.days >= present.days,
            policy.fraudDays >= present.fraudDays, policy.legitimateDays >= present.legitimateDays
        {
            return nil
        }
        let counts = try await countExpired(by: policy, after: nil)
        let isComplete = counts.nextCursor == nil
        guard counts.payments + counts.deadLetters > 0 || !isComplete else { return nil }
        return "The policy would delete \(isComplete ? "" : "at least ")\(counts.payments) payments and "
            + "\(counts.deadLetters) dead letters at once, and that can't be undone."
    }

    /// Counts for about a second, and changes nothing.
    public func countExpired(
        by policy: RetentionPolicy, after cursor: TransactionCursor?
    ) async throws(BackendError) -> RetentionCounts {
        let (held, now, limit) = (try await coordinator.control().privacy.heldUsers, coordinator.clock.now, 10_000)
        let end = ContinuousClock.now + .seconds(1)
        var counts = RetentionCounts()
        var place =
            cursor.map { Expiry.Position(occurredAtMicroseconds: $0.occurredAtMicroseconds, id: $0.id) } ?? .start
        if cursor == nil {
            counts.deadLetters = try await coordinator.relaying {
                try await store.expiredDeadLetters(policy, at: now, limit: .max)
            }
        }
        repeat {
            let query = ExpiryQuery(policy, heldUsers: held, at: now, after: place)
            let scan = try await coordinator.relaying {
                try await store.scanExpiry(query, limit: limit, atLeast: coordinator.stateIndex)
            }
            guard let last = scan.last else { return counts }
            counts.payments += scan.expired.count
            counts.keptByVerdict += scan.keptByVerdict
            counts.keptByHold += scan.keptByHold
            place = last
        } while .now < end
        counts.nextCursor = "\(TransactionCursor(occurredAtMicroseconds: place.occurredAtMicroseconds, id: place.id))"
        return counts
    }

    // MARK: Single customers

    public func holds() async throws(BackendError) -> HoldCollection {
        HoldCollection(holds: try await coordinator.control().privacy.holds.map(view))
    }

    private func view(_ hold: LegalHold) throws(BackendError) -> Hold {
        Hold(
            userID: try open(hold.sealedUser, hold.userKeys[0]), reason: hold.reason, placedBy: hold.author,
            placedAt: RFC3339.text(hold.timeMicroseconds))
    }

    /// - Parameter reason: nil releases the hold.
    public func hold(_ userID: String, reason: String?, author: Author) async throws(BackendError) -> SettingReceipt {
        let keys = blindIndex.keys(of: userID, in: .user)
        let isKnown = reason == nil ? nil : try? await payments(of: keys) > 0
        let change = reason.map {
            PrivacyChange.hold(userKeys: keys, sealedUser: seal(userID.inNormalForm, keys[0]), reason: $0)
        }
        let made = try await make(change ?? .release(userKeys: keys), by: author, memo: isKnown.encoded)
        var receipt = SettingReceipt(changed: made.outcome == .changed, logIndex: made.index)
        receipt.customerKnown = try made.memo(as: Bool?.self)
        return receipt
    }

    private func payments(of keys: [UInt64]) async throws(BackendError) -> Int {
        return try await coordinator.query(.linearizable) {
            try await $0.paymentCount(of: keys, atLeast: $1, deadline: $2)
        }
    }

    /// Throws `conflict` under a legal hold.
    ///
    /// - Parameter streamEnds: asks the brokers where the partitions end. An erasure also covers the records that wait there.
    public func erase(
        _ userID: String, author: Author, streamEnds: () async throws -> [StreamEnd]
    ) async throws(BackendError) -> ErasureReceipt {
        let keys = blindIndex.keys(of: userID, in: .user)
        let payments = try await payments(of: keys)
        let hasProfile = try await coordinator.read { state, _ in keys.contains { state.profiles[user: $0] != nil } }
        var unread: [StreamEnd]?
        do { if author.first == nil { unread = try await streamEnds() } } catch {
            throw .unavailable(
                reason:
                    "an erasure must cover what waits in Kafka, and the brokers do not say where that ends: \(error)",
                retryAfterSeconds: 5)
        }
        let request = UInt64.random(in: .min ... .max)
        let inLists = try await coordinator.lists.furtherKeys(ofUser: userID)
        let ofGuest = try await guestKeys(of: userID)
        let isListed = try await coordinator.registry.current().registry.listsName(anyOf: keys + inLists)
        let isKnown = payments > 0 || hasProfile || isListed
        let erasure = PrivacyChange.erase(
            request: request, userKeys: keys + inLists + ofGuest, payments: UInt64(payments), unread: unread)
        let memo = try await make(erasure, by: author, memo: [request, isKnown ? 1 : 0].encoded)
            .memo(as: [UInt64].self)
        // It is committed, so no error may say that nothing was done.
        guard var receipt = try? await erasureReceipt(where: { $0.request == memo[0] }) else { throw .deadlineExceeded }
        receipt.customerKnown = memo[1] == 1
        return receipt
    }

    /// Empty unless this is the id of a guest's payment.
    private func guestKeys(of userID: String) async throws(BackendError) -> [UInt64] {
        guard let id = TransactionID(userID),
            let payment = try await coordinator.payments.transaction(id, consistency: .linearizable),
            payment.customer == userID
        else { return [] }
        return ReferenceKeys(of: payment.transaction, blindIndex).map(\.guestKey)
    }

    public func erasure(_ number: UInt64) async throws(BackendError) -> ErasureReceipt {
        guard let receipt = try await erasureReceipt(where: { $0.number == number }) else {
            throw .notFound(what: "erasure \(number) among the last \(PrivacyState.erasuresKept)")
        }
        return receipt
    }

    private func erasureReceipt(where isMeant: (Erasure) -> Bool) async throws(BackendError) -> ErasureReceipt? {
        let state = try await coordinator.control()
        guard let erasure = state.privacy.erasures.last(where: isMeant) else { return nil }
        return ErasureReceipt(
            number: erasure.number, requestedBy: erasure.author, requestedAt: RFC3339.text(erasure.timeMicroseconds),
            payments: erasure.payments,
            waitingForNodes: state.purges.unpurged(erasure.purge, among: coordinator.members),
            waitingForBackup: state.backups.log != nil && state.privacy.erasuresBackedUp < erasure.number)
    }

    /// Those with higher numbers, once this node's PostgreSQL has applied them, and an entry at or after the last.
    package func appliedErasures(after number: UInt64) async throws -> (erasures: [Erasure], index: LogIndex) {
        let (privacy, index) = try await coordinator.read { state, _ in (state.privacy, state.applied) }
        try await store.waitUntilApplied(index, deadline: coordinator.requestDeadline)
        return (privacy.erasures.filter { $0.number > number }, index)
    }

    /// When the oldest erasure was requested that this node's files, or the backup, do not follow yet. Never waits.
    package var pendingErasureMicroseconds: Int64? {
        let (privacy, purges, hasBackups) = coordinator.known { ($0.privacy, $0.purges, $0.backups.log != nil) }
        let purge = purges.report(of: coordinator.node.number).purge
        return privacy.erasures.first { $0.purge > purge || hasBackups && $0.number > privacy.erasuresBackedUp }?
            .timeMicroseconds
    }

    public func export(_ userID: String, after cursor: UserExport.Cursor?) async throws(BackendError) -> UserExport {
        let keys = blindIndex.keys(of: userID, in: .user)
        var export = UserExport()
        var query = TransactionQuery(TransactionFilter())
        (query.userID, query.limit) = (userID, Self.paymentsPerExport)
        var position = EntryPosition.start
        switch cursor {
        case nil:
            export.profile = try await coordinator.labels.userProfile(userID, consistency: .linearizable)
            if let hold = try await coordinator.control().privacy.hold(of: keys) { export.hold = try view(hold) }
            export.lists = try await coordinator.lists.lists(ofUser: userID)
        case .payments(let after): query.after = after
        case .deadLetters(let after):
            position = after
            query.limit = 0
            try coordinator.checkReads()
        }
        if query.limit > 0 {
            let page = try await coordinator.payments.transactions(query)
            export.payments = page.records
            export.labels = try await coordinator.query(.linearizable) {
                try await $0.labels(of: page.records.map(\.id), atLeast: $1, deadline: $2)
            }
            for payment in page.records where payment.decision.ruling.isAlert {
                if let alert = try await AlertService(coordinator).alert(payment.id, consistency: .linearizable) {
                    export.alerts.append(alert)
                }
            }
            export.next = page.next.map { .payments($0) }
            guard export.next == nil else { return export }
        }
        // Dead letters have no index by user.
        let end = ContinuousClock.now + .seconds(1)
        repeat {
            let page = try await coordinator.query(.linearizable) {
                try await $0.deadLetters(of: keys, after: position, atLeast: $1, deadline: $2)
            }
            for letter in page.letters {
                let holders = try await coordinator.ids(ofReferences: letter.foreignReferences)
                guard holders.allSatisfy({ $0 == nil }) else { continue }
                export.deadLetters.append(try coordinator.kafka.view(letter.stored))
            }
            guard let next = page.next else { return export }
            position = next
        } while export.deadLetters.isEmpty && .now < end
        export.next = .deadLetters(position)
        return export
    }
}

extension RetentionAnswer {
    fileprivate init(_ policy: RetentionPolicy?) {
        self.init(days: policy?.days, fraudDays: policy?.fraudDays, legitimateDays: policy?.legitimateDays)
    }
}
