public import API
import Basics
import Detection
public import Ledger
public import LedgerStore
package import Raft
import Security
import Synchronization

/// One page of all that the cluster has about a customer.
public struct UserExport: Sendable {
    /// Payments come first, then dead letters.
    public enum Cursor: Sendable, CustomStringConvertible {
        case payments(TransactionCursor)
        case deadLetters(OutboxPosition)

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

/// Holds, erasures and exports of single customers.
extension Coordinator {
    private static let paymentsPerExport = 500

    public func holds() async throws(BackendError) -> HoldCollection {
        var holds: [Hold] = []
        for hold in try await currentLifecycle().holds { holds.append(try view(hold)) }
        return HoldCollection(holds: holds)
    }

    private func view(_ hold: LegalHold) throws(BackendError) -> Hold {
        Hold(
            userID: try open(hold.sealedUser, hold.userKeys[0]), reason: hold.reason, placedBy: hold.author,
            placedAt: RFC3339.text(hold.timeMicroseconds))
    }

    /// - Parameter reason: nil releases the hold.
    public func hold(_ userID: String, reason: String?, author: String) async throws(BackendError) -> LifecycleReceipt {
        let keys = blindIndex.keys(of: userID, in: .user)
        guard let reason else { return try await receipt(of: .release(userKeys: keys), author: author) }
        let isKnown = try? await payments(of: keys) > 0
        var receipt = try await receipt(
            of: .hold(userKeys: keys, sealedUser: seal(userID.inNormalForm, keys[0]), reason: reason), author: author)
        receipt.customerKnown = isKnown
        return receipt
    }

    private func payments(of keys: [UInt64]) async throws(BackendError) -> Int {
        let deadline = requestDeadline
        let floor = try await freshness(.linearizable, deadline: deadline)
        return try await reading { try await store.paymentCount(of: keys, atLeast: floor, deadline: deadline) }
    }

    /// For a node that reads a topic. An erasure also covers the records that wait there.
    package func findStreamEnds(with find: @escaping @Sendable () async throws -> [StreamEnd]) {
        streamEnds.withLock { $0 = find }
    }

    /// Nil before version 0.3.
    private func unreadEnds() async throws(BackendError) -> [StreamEnd]? {
        guard clusterVersion >= .v0_3 else { return nil }
        do { return try await streamEnds.withLock { $0 }() } catch {
            throw .unavailable(
                reason:
                    "an erasure must cover what waits in Kafka, and the brokers do not say where that ends: \(error)",
                retryAfterSeconds: 5)
        }
    }

    /// Returns once the erasure is committed. Throws `conflict` under a legal hold.
    public func erase(_ userID: String, author: String) async throws(BackendError) -> ErasureReceipt {
        let keys = blindIndex.keys(of: userID, in: .user)
        let payments = try await payments(of: keys)
        let hasProfile = try await read { state, _ in keys.contains { state.profiles[user: $0] != nil } }
        let unread = try await unreadEnds()
        let request = UInt64.random(in: .min ... .max)
        try await make(
            .erase(request: request, userKeys: keys, payments: UInt64(payments), unread: unread), author: author)
        // It is committed, so no error may say that nothing was done.
        guard var receipt = try? await erasureReceipt(where: { $0.request == request }) else { throw .deadlineExceeded }
        receipt.customerKnown = payments > 0 || hasProfile
        return receipt
    }

    public func erasure(_ number: UInt64) async throws(BackendError) -> ErasureReceipt {
        guard let receipt = try await erasureReceipt(where: { $0.number == number }) else {
            throw .notFound(what: "erasure \(number) among the last \(DataLifecycle.erasuresKept)")
        }
        return receipt
    }

    private func erasureReceipt(where isMeant: (Erasure) -> Bool) async throws(BackendError) -> ErasureReceipt? {
        let lifecycle = try await currentLifecycle()
        return lifecycle.erasures.last(where: isMeant).map { receipt(of: $0, in: lifecycle) }
    }

    private func receipt(of erasure: Erasure, in lifecycle: DataLifecycle) -> ErasureReceipt {
        ErasureReceipt(
            number: erasure.number, requestedBy: erasure.author, requestedAt: RFC3339.text(erasure.timeMicroseconds),
            payments: erasure.payments, waitingForNodes: lifecycle.unpurged(erasure.purge, among: members),
            waitingForBackup: backups.log != nil && lifecycle.erasuresBackedUp < erasure.number)
    }

    /// Those with higher numbers, once this node's PostgreSQL has applied them, and an entry at or after the last.
    package func appliedErasures(after number: UInt64) async throws -> (erasures: [Erasure], index: LogIndex) {
        let (lifecycle, index) = try await read { state, _ in (state.lifecycle, state.applied) }
        try await store.waitUntilApplied(index, deadline: requestDeadline)
        return (lifecycle.erasures.filter { $0.number > number }, index)
    }

    /// When the oldest erasure was requested that this node's files, or the backup, do not follow yet. Never waits.
    package var pendingErasureMicroseconds: Int64? {
        let (lifecycle, hasBackups) = (lifecycle, backups.log != nil)
        let purge = lifecycle.report(of: node.number).purge
        return lifecycle.erasures.first { $0.purge > purge || hasBackups && $0.number > lifecycle.erasuresBackedUp }?
            .timeMicroseconds
    }

    public func export(_ userID: String, after cursor: UserExport.Cursor?) async throws(BackendError) -> UserExport {
        let keys = blindIndex.keys(of: userID, in: .user)
        var export = UserExport()
        var query = TransactionQuery(TransactionFilter())
        (query.userID, query.limit) = (userID, Self.paymentsPerExport)
        var position = OutboxPosition.start
        switch cursor {
        case nil:
            export.profile = try await userProfile(userID, consistency: .linearizable)
            if let hold = try await currentLifecycle().hold(of: keys) { export.hold = try view(hold) }
            export.lists = try await lists(containing: userID, kind: .user)
        case .payments(let after): query.after = after
        case .deadLetters(let after):
            position = after
            query.limit = 0
            try checkReads()
        }
        if query.limit > 0 {
            let page = try await transactions(query)
            export.payments = page.records
            export.labels = try await reading { try await store.labels(of: page.records.map(\.id)) }
            for payment in page.records where payment.decision.decision != .approve {
                if let alert = try await alert(payment.id, consistency: .local) { export.alerts.append(alert) }
            }
            export.next = page.next.map { .payments($0) }
            guard export.next == nil else { return export }
        }
        // Dead letters have no index by user.
        let end = ContinuousClock.now + .seconds(1)
        repeat {
            let page = try await reading { try await store.deadLetters(of: keys, after: position) }
            for letter in page.letters { export.deadLetters.append(try view(letter)) }
            guard let next = page.next else { return export }
            position = next
        } while export.deadLetters.isEmpty && .now < end
        export.next = .deadLetters(position)
        return export
    }
}
