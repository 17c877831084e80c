public import API
import Basics
public import Coordinator
import Detection
public import Ledger
import LedgerStore
package import Raft
import Security

/// Finds all keys of a customer, and makes the entry that erases them. `PrivacyChange` describes what follows.
extension PrivacyService {
    /// More payments with one e-mail address, card or delivery address are not one person's.
    private static let maximumGuestPayments = 2_000
    /// So many of others' payments with the customer's e-mail address are read.
    private static let paymentsRead = 1_000

    /// Throws `conflict` under a legal hold.
    ///
    /// - Parameter streamEnds: asks the brokers where the partitions end. An erasure also covers the records that wait there.
    public func erase(
        _ subject: DataSubject, author: Author, streamEnds: () async throws -> [StreamEnd]
    ) async throws(BackendError) -> ErasureReceipt {
        let search = try await search(for: subject)
        var unread: [StreamEnd]?
        do { if author.first == nil { unread = try await streamEnds() } } catch {
            throw .unavailable(
                reason:
                    "an erasure must cover what waits in Kafka, and the brokers do not say where that ends: \(error)",
                retryAfterSeconds: 5)
        }
        if author.first == nil { try await eraseCells(before: search.keys) }
        let own = ErasureMemo(request: .random(in: .min ... .max), findings: search.findings)
        let erasure = PrivacyChange.erase(
            request: own.request, userKeys: search.keys, payments: UInt64(search.findings.payments), unread: unread)
        let memo = ErasureMemo(try await make(erasure, by: author, memo: own.numbers.encoded).memo(as: [UInt64].self))
        // It is committed, so no error may say that nothing was done.
        guard var receipt = try? await erasureReceipt(where: { $0.request == memo.request }) else {
            throw .deadlineExceeded
        }
        receipt.customerKnown = memo.isKnown
        receipt.found = memo.findings
        return receipt
    }

    /// Does nothing for most customers: see `CellErasure`.
    private func eraseCells(before keys: [UInt64]) async throws(BackendError) {
        let control = try await coordinator.control()
        guard control.clusterVersion >= CellErasure.kind.since, control.privacy.hold(of: keys) == nil else { return }
        let user = keys[0]
        let shard = try await coordinator.read { state, _ in state.records[shard: RecordKey(.user, user).shard] }
        var groups: ArraySlice<UInt64>
        do {
            groups = try await onOwnThread("erasure") { try shard.groupsOfCells(ofUser: user) }[...]
        } catch {
            throw .internal("the customer's counters can't be read: \(error)")
        }
        while groups.count > CellErasure.maximumCount {
            let step = CellErasure(user: user, groups: Array(groups.prefix(CellErasure.maximumCount)))
            guard try await coordinator.change(step).outcome == .changed else { return }
            groups.removeFirst(step.groups.count)
        }
    }

    /// What the cluster knows a subject by.
    struct Identification {
        /// All keys for `PrivacyChange.erase`, in its order.
        let keys: [UInt64]
        /// The keys of the subject's text as an id.
        let spellings: [UInt64]
        /// The customers' keys in the payments.
        let userKeys: [UInt64]
        let searchKeys: [UInt64]
        let traces: CustomerTraces
    }

    /// An export finds what an erasure would.
    func identify(_ subject: DataSubject, in control: ControlState) async throws(BackendError) -> Identification {
        let searchesDetail = control.clusterVersion >= .v0_6
        let searchKeys =
            searchesDetail ? subject.values.compactMap { subject.detail?.searchKey(of: $0, blindIndex.field) } : []
        let ofGuests = searchKeys.map(Erasure.key(ofGuestsWith:))
        let spellings = subject.mayBeID ? blindIndex.keys(of: subject.text, in: .user) : ofGuests
        let guests = try await guests(of: subject, searchesDetail: searchesDetail)
        let userKeys = spellings + guests.map { blindIndex.index($0.customer, in: .user) }

        var known = CustomerValues(blindIndex)
        // The entry 7995 is more likely a code than the customer 7995.
        if !subject.mayBeID || !subject.text.allSatisfy(\.isNumber) {
            for value in subject.values { known.add(identifying: value) }
        }
        let furtherKeys = subject.mayBeID ? try await coordinator.lists.furtherKeys(ofUser: subject.text) : []
        if furtherKeys.contains(blindIndex.merchant(id: subject.text.inNormalForm)) {
            for name in try await coordinator.lists.names(ofPayee: subject.text) { known.add(payeeName: name) }
        }
        let pending = control.approvals.pending.compactMap(\.change)
        let traces = try await coordinator.query(.linearizable) { [known] in
            try await $0.traces(of: userKeys, known: known, pending: pending, atLeast: $1, deadline: $2)
        }
        var keys = [spellings[0]] + furtherKeys + userKeys + ofGuests
        keys += guests.flatMap { ReferenceKeys(of: $0.transaction, blindIndex).map(\.guestKey) }
        var seen: Set<UInt64> = []
        keys = (keys + traces.listedKeys).filter { seen.insert($0).inserted }
        return Identification(
            keys: keys, spellings: spellings, userKeys: userKeys, searchKeys: searchKeys, traces: traces)
    }

    private func search(
        for subject: DataSubject
    ) async throws(BackendError) -> (keys: [UInt64], findings: ErasureReceipt.Findings) {
        let control = try await coordinator.control()
        let hasRoomForValues = control.clusterVersion >= .v0_6
        guard hasRoomForValues || subject.mayBeID else {
            throw .conflict(code: .upgradeNotFinished, detail: "until then a guest is erased by each payment's id")
        }
        let found = try await identify(subject, in: control)
        let keys = found.keys
        let traces = found.traces
        guard hasRoomForValues || keys.count <= Erasure.profileKeyCount else {
            throw .conflict(code: .upgradeNotFinished, detail: "the customer has too many values in lists until then")
        }
        guard keys.count <= Erasure.maximumKeys else {
            let reason =
                "has \(traces.listedKeys.count) values in lists; one erasure covers \(Erasure.maximumKeys) keys"
            throw .invalid([InvalidField(field: "id", reason: reason)])
        }

        var findings = ErasureReceipt.Findings()
        findings.payments = traces.payments
        findings.profile = try await coordinator.read { state, _ in
            found.spellings.contains { state.profiles[user: $0] != nil }
        }
        findings.listEntries = control.registry.readableEntries(among: keys)
        findings.deadLetters = try await deadLetterCount(of: found.userKeys)
        if hasRoomForValues {
            let mailboxes = Set(traces.mailboxes + found.searchKeys)
            findings.paymentsOfOthers = try await payments(with: mailboxes, except: Set(found.userKeys))
        }
        return (keys, findings)
    }

    /// The payments of the guests whom the subject names: by a payment's id, or by a value that they have.
    private func guests(of subject: DataSubject, searchesDetail: Bool) async throws(BackendError) -> [TransactionView] {
        if subject.mayBeID, let id = TransactionID(subject.text) {
            let payment = try await coordinator.payments.transaction(id, consistency: .linearizable)
            return payment.flatMap { $0.customer == subject.text ? [$0] : nil } ?? []
        }
        guard searchesDetail, let detail = subject.detail else { return [] }
        var guests: [TransactionView] = []
        var searches: [(value: String, cursor: TransactionCursor?)] = subject.values.map { ($0, nil) }
        var seen = 0
        while let search = searches.popLast() {
            let page = try await payments(with: detail, search.value, after: search.cursor)
            guests += page.records.filter(\.transaction.userID.isEmpty)
            // The payments of the account with this id do not count, because it is erased by its id.
            seen += page.records.count { !subject.mayBeID || $0.transaction.userID != subject.text }
            guard seen <= Self.maximumGuestPayments else {
                let reason =
                    "is in more than \(Self.maximumGuestPayments) payments, so it is not one guest's \(detail.noun)"
                throw .invalid([InvalidField(field: "id", reason: reason)])
            }
            if let next = page.next { searches.append((search.value, next)) }
        }
        return guests
    }

    private func deadLetterCount(of userKeys: [UInt64]) async throws(BackendError) -> Int {
        var count = 0
        var position: EntryPosition? = .start
        while let after = position {
            let page = try await deadLetters(of: userKeys, after: after)
            count += page.letters.count
            position = page.next
        }
        return count
    }

    /// Counts the payments of other customers and guests that have one of these values.
    private func payments(with searchKeys: Set<UInt64>, except userKeys: Set<UInt64>) async throws(BackendError) -> Int
    {
        var others: Set<TransactionID> = []
        for key in searchKeys {
            var query = TransactionQuery(TransactionFilter())
            query.filter.detailKey = key
            query.limit = Self.paymentsRead
            // While an upgrade still builds the index, an erasure by id goes on without this number.
            guard let page = try? await coordinator.payments.transactions(query) else { continue }
            others.formUnion(
                page.records.filter { !userKeys.contains(blindIndex.index($0.customer, in: .user)) }.map(\.id))
        }
        return others.count
    }

    // MARK: Receipts

    public func erasure(_ number: UInt64) async throws(BackendError) -> ErasureReceipt {
        guard let receipt = try await erasureReceipt(where: { $0.number == number }) else {
            throw .notFound(what: "erasure \(number) among the last \(PrivacyState.erasuresKept)")
        }
        return receipt
    }

    private func erasureReceipt(where isMeant: (Erasure) -> Bool) async throws(BackendError) -> ErasureReceipt? {
        let state = try await coordinator.control()
        guard let erasure = state.privacy.erasures.last(where: isMeant) else { return nil }
        var receipt = ErasureReceipt(
            number: erasure.number, requestedBy: erasure.author, requestedAt: RFC3339.text(erasure.timeMicroseconds),
            payments: erasure.payments,
            waitingForNodes: state.purges.unpurged(erasure.purge, among: coordinator.members),
            waitingForBackup: state.backups.log != nil && state.privacy.erasuresBackedUp < erasure.number)
        receipt.remains = DataInventory.remains
        return receipt
    }

    /// Returns the erasures with higher numbers, once this node's PostgreSQL has applied them, and an entry at or after the last.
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
}

/// What the ledger keeps with the answer to an erasure, so that a repeated request gets the same receipt.
private struct ErasureMemo {
    private enum Index: Int, CaseIterable {
        case request, isKnown, payments, profile, listEntries, deadLetters, paymentsOfOthers
    }

    let request: UInt64
    let isKnown: Bool
    /// Nil in an answer that a node of version 0.5 has stored.
    let findings: ErasureReceipt.Findings?

    init(request: UInt64, findings: ErasureReceipt.Findings) {
        self.request = request
        self.findings = findings
        isKnown = findings.profile || findings.payments + findings.listEntries + findings.deadLetters > 0
    }

    init(_ numbers: [UInt64]) {
        func number(_ index: Index) -> Int { Int(clamping: numbers[index.rawValue]) }
        request = numbers[Index.request.rawValue]
        isKnown = number(.isKnown) == 1
        guard numbers.count == Index.allCases.count else {
            findings = nil
            return
        }
        var findings = ErasureReceipt.Findings()
        findings.payments = number(.payments)
        findings.profile = number(.profile) == 1
        findings.listEntries = number(.listEntries)
        findings.deadLetters = number(.deadLetters)
        findings.paymentsOfOthers = number(.paymentsOfOthers)
        self.findings = findings
    }

    var numbers: [UInt64] {
        let found = findings ?? ErasureReceipt.Findings()
        return Index.allCases.map { index in
            switch index {
            case .request: request
            case .isKnown: isKnown ? 1 : 0
            case .payments: UInt64(found.payments)
            case .profile: found.profile ? 1 : 0
            case .listEntries: UInt64(found.listEntries)
            case .deadLetters: UInt64(found.deadLetters)
            case .paymentsOfOthers: UInt64(found.paymentsOfOthers)
            }
        }
    }
}
