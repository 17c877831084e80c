public import API
import Basics
public import Coordinator
import Detection
public import Ledger
import LedgerStore
import Security

/// Lets customers through in spite of the reasons that an analyst has looked at: see `Allowances`.
public struct AllowanceService: LedgerService {
    public static let usualDays = 7
    public static let mostDays = 90
    private static let paymentsAtOnce = 500
    /// Above the parts of the review that it follows.
    private static let firstPart = 1_000
    /// The most later attempts of a customer that an allowance covers. Their keys must fit into its entry.
    private static let laterAttemptsCovered = 20
    private static let overtaken = "was labelled again or erased in the meantime"

    let coordinator: Coordinator

    public func allowances(
        ofUser userID: String?, offset: Int, limit: Int, consistency: ReadConsistency
    ) async throws(BackendError) -> AllowancePage {
        let list = try await coordinator.registry.current(consistency).registry.allowances
        let own = userID.map { list?.entries(of: blindIndex.keys(of: $0, in: .user)) ?? [] }
        let entries = own.map { Array($0.dropFirst(offset).prefix(limit)) } ?? list?.page(offset: offset, limit: limit)
        var views: [AllowanceView] = []
        for entry in entries ?? [] { views.append(AllowanceView(try coordinator.lists.entry(entry))) }
        let total = own?.count ?? list?.count ?? 0
        let next = offset + views.count
        return AllowancePage(allowances: views, total: total, nextOffset: next < total ? next : nil)
    }

    /// Allows the customer of this payment. With four eyes on, the receipt names a request instead.
    public func allow(
        customerOf payment: TransactionView, days: Int, reason: String?, by author: Author
    ) async throws(BackendError) -> AllowanceReceipt {
        let basis = try await currentBasis()
        guard let payment = try await coordinator.payments.transaction(payment.id, consistency: .linearizable) else {
            throw .notFound(what: "transaction \(payment.id)")
        }
        guard payment.label?.verdict != .fraud || author.first != nil else {
            throw .invalid([InvalidField(field: "id", reason: "names a payment that is labelled as fraud")])
        }
        var receipt = AllowanceReceipt()
        try await allow([payment], on: basis, days: days, reason: reason, by: author, &receipt)
        if let refusal = receipt.refusal { throw .invalid([InvalidField(field: "id", reason: refusal)]) }
        return receipt
    }

    public func preview(forCustomerOf payment: TransactionView) async throws(BackendError) -> AllowancePreview {
        let state = try await coordinator.control(.linearizable)
        var receipt = AllowanceReceipt()
        _ = try await entry(for: payment, state.registry.program, &receipt)
        return AllowancePreview(receipt, needsApproval: state.approvals.isRequired)
    }

    public func end(forCustomerOf payment: TransactionView, by author: Author) async throws(BackendError)
        -> ChangeReceipt
    {
        let state = try await coordinator.control(.linearizable)
        let own = key(ofCustomerOf: payment)
        let event = try event(of: payment)
        let keys = state.registry.allowances?.keys(ofCustomerOf: event, userKey: own) ?? [own]
        return try await end(keys, requests: state.approvals.requests(allowingCustomerOf: event, userKey: own), author)
    }

    /// For a payment that retention has deleted.
    public func end(restingOn id: TransactionID, by author: Author) async throws(BackendError) -> ChangeReceipt {
        let state = try await coordinator.control(.linearizable)
        let keys = state.registry.allowances?.keys(ofEntriesWith: Allowances.key(ofPayment: id.rawValue)) ?? []
        let requests = state.approvals.requests(allowingPayment: id)
        guard !keys.isEmpty || !requests.isEmpty else { throw .notFound(what: "transaction \(id)") }
        return try await end(keys, requests: requests, author)
    }

    /// Closes the requests first, so that no second person can bring the allowance back.
    private func end(_ keys: [UInt64], requests: [ChangeRequest], _ author: Author) async throws(BackendError)
        -> ChangeReceipt
    {
        for request in requests {
            let action: ApprovalAction = request.author == author.name ? .withdraw : .reject
            // A request that was approved meanwhile has made an entry, which ends below.
            _ = try await coordinator.change(
                AccessChange.close(request: request.id, action, note: "the allowance was ended"),
                by: Author(author.name))
        }
        var receipt = try await coordinator.registry.change(.endAllowances(keys), author: author)
        if !requests.isEmpty { receipt.changed = true }
        return receipt
    }

    // MARK: Following verdicts

    /// A dismissal says that a block was wrong, so the customer's next attempt must not meet it again.
    ///
    /// - Returns: the blocked ones among the payments; nil if there is none. The verdicts are made, so a refusal is no error.
    func follow(dismissalsOf ids: [TransactionID], by author: Author) async throws(BackendError) -> (
        blocked: Set<TransactionID>, receipt: AllowanceReceipt
    )? {
        var blocked: Set<TransactionID> = []
        var receipt = AllowanceReceipt()
        for start in stride(from: 0, to: ids.count, by: Self.paymentsAtOnce) {
            do throws(BackendError) {
                var part = author.part(Self.firstPart + start)
                // A repetition gets its first answer, whatever labels have come since.
                if author.first != nil { part = try await coordinator.recognise(part) }
                let basis = try await currentBasis()
                let found = try await blockedPayments(among: Array(ids[start...].prefix(Self.paymentsAtOnce)))
                blocked.formUnion(found.map(\.id))
                let some = found.filter { part.first != nil || $0.label?.verdict == .legitimate }
                if some.count < found.count { receipt.refusal = Self.overtaken }
                try await allow(some, on: basis, days: Self.usualDays, reason: nil, by: part, &receipt)
            } catch .conflict(_, let detail) {
                receipt.refusal = detail
            } catch {
                throw CaseService.afterChange(error)
            }
        }
        return blocked.isEmpty ? nil : (blocked, receipt)
    }

    // MARK: Entries

    /// To be called before the payments are read.
    private func currentBasis() async throws(BackendError) -> AllowanceBasis {
        try await coordinator.read(.linearizable) { state, _ in AllowanceBasis(state) }
    }

    private func blockedPayments(among ids: [TransactionID]) async throws(BackendError) -> [TransactionView] {
        var filter = TransactionFilter(decision: .block)
        filter.ids = ids
        var query = TransactionQuery(filter)
        query.limit = ids.count
        query.consistency = .linearizable
        return try await coordinator.payments.transactions(query).records
    }

    private func allow(
        _ payments: [TransactionView], on basis: AllowanceBasis, days: Int, reason: String?, by author: Author,
        _ receipt: inout AllowanceReceipt
    ) async throws(BackendError) {
        let registry = try await coordinator.registry.current().registry
        var values: [ListedValue] = []
        for payment in payments {
            if let value = try await entry(for: payment, registry.program, &receipt) { values.append(value) }
        }
        guard !values.isEmpty else { return }
        // With a round end, a repetition is the same request for a second person.
        let wanted = (coordinator.clock.now / Limits.hourMicroseconds + 1 + 24 * Int64(days)) * Limits.hourMicroseconds
        let until = values.map { max(registry.allowances?[$0.key]?.details.until ?? 0, wanted) }.min() ?? wanted
        let details = coordinator.lists.details(reason: reason, until: wanted)
        let change = RegistryChange.addToList(name: Allowances.list, values: values, details: details)
        var basis = basis
        basis.payments = payments.map { AllowanceBasis.Payment(id: $0.id, isLabelled: $0.label != nil) }
        let made = try await coordinator.commit(
            .change(author: author.name, change, if: Precondition(basis)), by: author, memo: until.encoded)
        if let held = made.outcome.decoded(as: AccessChange.self) {
            receipt.approval = try AccessService.heldRequest(held)
        }
        switch made.outcome.decoded(as: RegistryChange.self) {
        case .refused(.preconditionFailed):
            throw .unavailable(
                reason: "the leader can't tell whether the payments have changed since they were read",
                retryAfterSeconds: 1)
        case .refused(let refusal): throw .conflict(code: .tooManyLists, detail: "\(refusal)")
        case .unchanged:
            receipt.refusal = Self.overtaken
            if receipt.customers == 0 { (receipt.lifted, receipt.kept) = ([], []) }
        case .changed, nil:
            receipt.customers += Set(values.map(\.key)).count
            receipt.until = RFC3339.text(try made.memo(as: Int64.self))
        }
    }

    /// Covers the payment and its customer's later attempts. Nil if the customer could not be recognised again.
    private func entry(
        for payment: TransactionView, _ rules: RuleProgram, _ receipt: inout AllowanceReceipt
    ) async throws(BackendError) -> ListedValue? {
        guard let own = try keys(allowing: payment, rules, &receipt) else {
            receipt.refusal = "names a guest without a device, a card or an e-mail address, who could not be recognised"
            return nil
        }
        var all = own + [Allowances.key(ofPayment: payment.id.rawValue)]
        for attempt in try await stoppedAttempts(after: payment) {
            for key in try keys(allowing: attempt, rules, &receipt) ?? [] where !all.contains(key) { all.append(key) }
        }
        let key = key(ofCustomerOf: payment)
        return ListedValue(
            key: key, keys: Array(all.prefix(ListedValue.maximumKeys)), sealed: seal(payment.id.description, key))
    }

    /// Adds the payment's reasons to the receipt.
    private func keys(
        allowing payment: TransactionView, _ rules: RuleProgram, _ receipt: inout AllowanceReceipt
    ) throws(BackendError) -> [UInt64]? {
        let event = try event(of: payment)
        let codes = payment.decision.reasonCodes.filter { !RuleProgram.isRemark($0) }
        let scopes = codes.map { rules.scope(ofRule: $0, for: event) }
        guard let keys = Allowances.keys(allowing: event, rules: scopes.compactMap(\.self)) else { return nil }
        for (code, scope) in zip(codes, scopes) where !receipt.lifted.contains(code) && !receipt.kept.contains(code) {
            if scope != nil || RuleProgram.isReserved(code) {
                receipt.lifted.append(code)
            } else {
                receipt.kept.append(code)
            }
        }
        return keys
    }

    /// A stopped customer tries again before complaining, and those attempts bring further reasons. The newest come first,
    /// and known frauds are left out.
    private func stoppedAttempts(after payment: TransactionView) async throws(BackendError) -> [TransactionView] {
        var query = TransactionQuery(TransactionFilter(fromMicroseconds: payment.transaction.occurredAtMicroseconds))
        query.userID = payment.transaction[.userID]
        if query.userID == nil {
            // A guest without a device is recognised by the card, so the attempt with another card is a stranger's.
            guard let device = payment.transaction.deviceID else { return [] }
            query.filter.deviceID = device
        }
        let customer = Allowances.customer(of: try event(of: payment))
        var attempts: [TransactionView] = []
        for attempt in try await coordinator.payments.transactions(query).records
        where attempt.id != payment.id && attempt.decision.decision != .approve && attempt.label?.verdict != .fraud {
            if Allowances.customer(of: try event(of: attempt)) == customer { attempts.append(attempt) }
        }
        return Array(attempts.prefix(Self.laterAttemptsCovered))
    }

    private func event(of payment: TransactionView) throws(BackendError) -> PaymentEvent {
        let body = TransactionBody.encode(payment.transaction, blindIndex)
        guard
            let event = try? body.withUnsafeBytes({
                try TransactionBody.decodeEvent($0, texts: blindIndex, addresses: blindIndex)
            })
        else { throw .internal("the payment \(payment.id) can't be read") }
        return event
    }

    private func key(ofCustomerOf payment: TransactionView) -> UInt64 { blindIndex.index(payment.customer, in: .user) }
}
