/// What happened to each payment, by all tries of it.
struct PaymentFates {
    enum Fate { case acknowledged, unknown, refused }

    private(set) var fates: [String: Fate] = [:]
    private(set) var users: [String: String] = [:]
    /// For each user the number of keys that never got an answer though they may have had an effect. The ids of such
    /// payments are unknown.
    private(set) var namelessByUser: [String: Int] = [:]
    private(set) var idsByKey: [String: Set<String>] = [:]

    init(_ calls: [CallRecord]) {
        var doubtful: [String: String] = [:]
        for call in calls where call.isPayment || call.kind == .payInvalid {
            for (position, id) in (call.asked ?? call.transactions).enumerated() {
                // No node may have an invalid payment, whatever it answers.
                fates[id] = Self.combined(fates[id], call.kind == .payInvalid ? .refused : call.outcome)
                if let names = call.users, position < names.count { users[id] = names[position] }
            }
            guard call.kind == .payKeyed, let key = call.key else { continue }
            if call.outcome == .ok { idsByKey[key, default: []].formUnion(call.transactions) }
            if call.outcome == .unknown { doubtful[key] = call.users?.first ?? "" }
        }
        for (key, user) in doubtful where idsByKey[key] == nil { namelessByUser[user, default: 0] += 1 }
    }

    var nameless: Int { namelessByUser.values.reduce(0, +) }

    func count(_ fate: Fate) -> Int { fates.values.count { $0 == fate } }

    /// One acknowledged try decides. Else one with an unknown outcome leaves it open.
    private static func combined(_ fate: Fate?, _ outcome: CallRecord.Outcome) -> Fate {
        switch (fate, outcome) {
        case (.acknowledged, _), (_, .ok): .acknowledged
        case (.unknown, _), (_, .unknown): .unknown
        default: .refused
        }
    }
}

/// Acknowledged payments are in every PostgreSQL once, those with an unknown outcome at most once and on all nodes or
/// none, refused ones on none. A key belongs to one payment. The profiles count what the tables have.
package struct ExactlyOnceChecker: Checker {
    package init() {}

    package func check(_ history: RunHistory) -> CheckResult {
        let fates = PaymentFates(history.calls)
        var wrong = history.nodes.filter { node in !history.stored.contains { $0.node == node } }
            .map { "node \($0): what it has stored could not be read" }
        for (key, ids) in fates.idsByKey where ids.count > 1 {
            wrong.append("key \(key) was answered with \(ids.count) payments: \(ids.sorted().joined(separator: ", "))")
        }
        for stored in history.stored { wrong += check(stored, fates) }
        wrong += unequal(history.stored)
        let acknowledged = fates.count(.acknowledged)
        return .of(
            "exactly-once", wrong: wrong,
            looked:
                "\(acknowledged) payments acknowledged, \(fates.count(.unknown)) unknown, \(fates.count(.refused)) refused",
            isExercised: acknowledged >= 50)
    }

    private func check(_ stored: StoredRecord, _ fates: PaymentFates) -> [String] {
        var wrong: [String] = []
        var counts: [String: Int] = [:]
        for id in stored.transactions { counts[id, default: 0] += 1 }
        for (id, fate) in fates.fates {
            switch fate {
            case .acknowledged where counts[id] == nil: wrong.append("\(id) was acknowledged and is lost")
            case .refused where counts[id] != nil: wrong.append("\(id) was refused and is there")
            default: break
            }
        }
        for (id, count) in counts where count > 1 { wrong.append("\(id) is there \(count) times") }
        let strangers = counts.keys.count { fates.fates[$0] == nil }
        if strangers > fates.nameless {
            wrong.append("\(strangers) payments that no client made, \(fates.nameless) may be there")
        }
        if stored.counted != stored.transactions.count {
            wrong.append("the ledger counts \(stored.counted), the table \(stored.transactions.count)")
        }
        return (wrong + profiles(stored, fates)).sorted().map { "node \(stored.node): \($0)" }
    }

    private func profiles(_ stored: StoredRecord, _ fates: PaymentFates) -> [String] {
        var perUser: [String: Int] = [:]
        for id in stored.transactions { if let user = fates.users[id] { perUser[user, default: 0] += 1 } }
        return Set(perUser.keys).union(stored.profiles.keys).compactMap { user in
            let least = perUser[user] ?? 0
            guard let count = stored.profiles[user] else { return "no profile of \(user), who made \(least) payments" }
            let most = least + (fates.namelessByUser[user] ?? 0)
            return (least...most).contains(count)
                ? nil : "the profile of \(user) counts \(count) payments, the table \(least)"
        }
    }

    /// At the end all nodes have applied the same.
    private func unequal(_ stored: [StoredRecord]) -> [String] {
        guard let first = stored.first else { return [] }
        let ids = Set(first.transactions)
        return stored.dropFirst().compactMap { other in
            let difference = ids.symmetricDifference(other.transactions)
            guard let example = difference.min() else { return nil }
            return "nodes \(first.node) and \(other.node) differ in \(difference.count) payments, such as \(example)"
        }
    }
}
