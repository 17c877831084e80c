/// Each answer is one that the API allows for the request, and all answers and tables agree on what a payment is.
package struct AnswerChecker: Checker {
    package init() {}

    package func check(_ history: RunHistory) -> CheckResult {
        var wrong: [String] = []
        var known = KnownPayments()
        for call in history.calls where call.node != CallRecord.brokers {
            let place = "call \(call.number) at node \(call.node)"
            if let fault = Self.fault(in: call) { wrong.append("\(place): \(fault)") }
            for payment in Self.sent(in: call) + (call.payments ?? []) { wrong += known.compare(payment, at: place) }
        }
        for stored in history.stored {
            for (id, decision) in zip(stored.transactions, stored.decisions ?? []) {
                wrong += known.compare(
                    AnsweredPayment(id: id, decision: decision), at: "the table of node \(stored.node)")
            }
        }
        return .of("answers", wrong: wrong, looked: "\(known.decided) payments with decision and score")
    }

    private static func fault(in call: CallRecord) -> String? {
        if call.outcome == .ok { return call.kind == .payInvalid ? "accepted an invalid payment" : mismatch(in: call) }
        let problem = call.problem ?? ""
        switch (call.kind, call.status ?? 0) {
        case (_, 200..<300): return "\(call.status!) without what was asked for: \(problem)"
        // `RegisterChecker` judges whether there was nothing to label, and whether versions differed;
        // `AvailabilityChecker` whether the node may be overloaded.
        case (.payInvalid, _), (.label, 404), (.rules, 412), (.review, 409), (_, 429): return nil
        case (_, 400..<500): return "\(call.status!) to a valid request: \(problem)"
        default: return nil
        }
    }

    /// An answer is about the payments that the request is about.
    private static func mismatch(in call: CallRecord) -> String? {
        if call.kind == .page {
            let payments = call.payments ?? []
            let isOfUser = payments.allSatisfy { $0.user == call.users?.first }
            return isOfUser && Set(payments.map(\.id)).count == payments.count
                ? nil : "a list with a payment twice, or with another user's"
        }
        let asked = call.asked?.count ?? (call.isPayment ? call.users?.count : nil) ?? call.transactions.count
        return call.asked == nil && asked == call.transactions.count
            ? nil : "asked for \(asked) payments, answered with \(call.transactions.count) ids that differ"
    }

    private static func sent(in call: CallRecord) -> [AnsweredPayment] {
        guard call.isPayment, let users = call.users, let amounts = call.amounts else { return [] }
        return zip(call.asked ?? call.transactions, zip(users, amounts)).map { id, sent in
            AnsweredPayment(id: id, user: sent.0, amount: sent.1)
        }
    }
}

/// What is known of each payment that never changes.
private struct KnownPayments {
    private var all: [String: AnsweredPayment] = [:]

    var decided: Int { all.values.count { $0.decision != nil } }

    /// Returns what differs from what was known.
    mutating func compare(_ payment: AnsweredPayment, at place: String) -> [String] {
        var known = all[payment.id] ?? payment
        var wrong: [String] = []
        func check(_ name: String, _ field: WritableKeyPath<AnsweredPayment, String?>) {
            guard let value = payment[keyPath: field] else { return }
            if let before = known[keyPath: field], before != value {
                wrong.append("\(place): the \(name) of \(payment.id) is \(value), and was \(before)")
            }
            known[keyPath: field] = value
        }
        check("user", \.user)
        check("amount", \.amount)
        check("decision", \.decision)
        all[payment.id] = known
        return wrong
    }
}
