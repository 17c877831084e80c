internal import Basics
internal import Coordinator
internal import Detection
internal import Ledger

/// The model's rules, lists, approvals, revocations, webhooks, holds and audit log.
///
/// It does what a request asks unless the request is refused or held, and checks that there was a reason for either.
struct ModelSettings: Equatable {
    /// A change that waits for a second person; without a change it ends four eyes.
    struct Request: Equatable {
        let author: String
        let change: RegistryChange?
    }

    private struct Receiver: Equatable {
        let url: String
        let events: [DeliveryEvent]
        let filter: DeliveryFilter
        let format: DeliveryFormat
    }

    var retention: RetentionPolicy?
    var holds: Set<UInt64> = []
    var erasures: Set<UInt64> = []
    private var rules: String?
    private var models = ExpectedModels()
    /// The entries of each list, with their ends.
    private var lists: [String: [UInt64: Int64]] = [:]
    private var analystsMayBlock = false
    private var needsApproval = false
    private var requests: [UInt64: Request] = [:]
    private var revoked: Set<Revocation.Target> = []
    private var webhooks: [String: Receiver] = [:]
    private var auditRecords: UInt64 = 0
    private var auditSequences: [UInt64: UInt64] = [:]

    /// The kinds that the clients block.
    static let blockKinds: [BlockKind] = [.user, .merchant, .network]

    func blocks(_ event: PaymentEvent) -> Bool {
        func has(_ kind: BlockKind, _ key: UInt64) -> Bool { lists[kind.list]?[key] != nil }
        if has(.user, event.userKey) || has(.network, event.networkKey) { return true }
        return (event.kind == .payment || event.kind == .payout) && has(.merchant, event.merchantKey)
    }

    mutating func convertRules() {
        func converted(_ text: String) -> String {
            text.replacing(LedgerClients.storedCounterEnd, with: LedgerClients.convertedCounterEnd)
        }
        rules = rules.map(converted)
        for (id, request) in requests {
            guard case .putRules(let text, let comment, let restores, let expecting)? = request.change else { continue }
            let change = RegistryChange.putRules(
                text: converted(text), comment: comment, restores: restores, expecting: expecting)
            requests[id] = Request(author: request.author, change: change)
        }
    }

    func allows(_ user: UInt64) -> Bool { lists[Allowances.list]?[user] ?? 0 > 0 }

    mutating func endAllowances(of users: [UInt64]) {
        for user in users where allows(user) { lists[Allowances.list]?[user] = 0 }
        requests = requests.filter { _, request in
            guard case .addToList(Allowances.list, let values, _)? = request.change else { return true }
            return !values.contains { users.contains($0.key) }
        }
    }

    mutating func follow(_ observed: ObservedUpdate) throws(Violation) {
        switch (observed.update.proposal, observed.update.outcome) {
        case (.change(let author, let change, _), .change(let encoded)):
            switch (change, encoded.outcome) {
            case (let change as RegistryChange, let outcome as AccessOutcome): try hold(change, by: author, outcome)
            case (let change as RegistryChange, let outcome?): try follow(change, by: author, outcome.effect, observed)
            case (let change as AccessChange, let outcome as AccessOutcome): try follow(change, by: author, outcome)
            case (let changes as ChangeList<DeliveryChange>, let outcome?): try follow(changes.all[0], outcome.effect)
            case (let setting as BlockSetting, _): analystsMayBlock = setting.analystsMayBlock
            // Of the other kinds `SimulatedHistory` checks that all nodes agree, and that the keys are right.
            default: break
            }
        case (.audit(let batch), .nothing):
            guard batch.id.sequence > auditSequences[batch.id.source] ?? 0 else { return }
            auditSequences[batch.id.source] = batch.id.sequence
            auditRecords += UInt64(batch.records.count)
        case (.verification, .nothing), (.answer, .nothing): break
        default: throw Violation(description: "answer: a request gets an answer of another kind")
        }
    }

    private mutating func follow(
        _ change: RegistryChange, by author: String, _ effect: ChangeEffect, _ observed: ObservedUpdate
    ) throws(Violation) {
        if author == "redoubt", case .removeFromList(let name, let keys) = change {
            let latest = observed.trueTime + ClusterClock.toleranceMicroseconds
            try require(
                keys.allSatisfy { lists[name]?[$0] ?? .max <= latest }, "time: an entry of a list ends too early")
        }
        var before = self
        try require(make(change) == (effect != .refused), "answer: a change is answered as \(effect)")
        // A model that does not decide needs no second person.
        if models.active == before.models.active { before.models = models }
        // Nor does the end of an allowance.
        if case .removeFromList(Allowances.list, _) = change { before.lists = lists }
        try require(
            !needsApproval || author == "redoubt" || self == before,
            "four eyes: a change is made without a second person")
    }

    private mutating func follow(_ change: DeliveryChange, _ effect: ChangeEffect) throws(Violation) {
        if case .putWebhook(let name, let url, _, _, _, _, let wanted) = change {
            let before = webhooks[name] ?? Receiver(url: url, events: [.alert], filter: DeliveryFilter(), format: .json)
            webhooks[name] = Receiver(
                url: url, events: wanted?.events ?? before.events, filter: wanted?.filter ?? before.filter,
                format: wanted?.format ?? before.format)
        }
        guard case .removeWebhook(let name) = change else { return }
        try require(
            effect == .changed, is: webhooks.removeValue(forKey: name) != nil, "answer: whether a webhook was removed")
    }

    /// The standard rules declare all lists that the clients change.
    private func isDeclared(list name: String) -> Bool { rules?.contains("\(name): user") ?? true }

    /// False if it concerns a list that is not there, or a model that does not allow it.
    @discardableResult
    private mutating func make(_ change: RegistryChange) -> Bool {
        switch change {
        case .putRules(let text, _, _, _): rules = text
        case .putList(let name, _, _, let values, let details):
            let before = lists[name] ?? [:]
            lists[name] = values.reduce(into: [:]) { $0[$1.key] = details.until ?? before[$1.key] ?? .max }
        case .addToList(let name, let values, let details) where DetectionRegistry.isReserved(list: name):
            let before = lists[name] ?? [:]
            for value in values {
                lists[name, default: [:]][value.key] = max(details.until ?? .max, before[value.key] ?? 0)
            }
        case .addToList(let name, let values, let details):
            if lists[name] == nil, isDeclared(list: name) { lists[name] = [:] }
            guard let before = lists[name] else { return false }
            for value in values { lists[name]?[value.key] = details.until ?? before[value.key] ?? .max }
        case .removeFromList(let name, let keys):
            guard lists[name] != nil else { return name == Allowances.list }
            for key in keys { lists[name]?[key] = nil }
            if DetectionRegistry.isReserved(list: name), lists[name]?.isEmpty == true { lists[name] = nil }
        case .deleteList(let name): lists[name] = nil
        default: return models.make(change)
        }
        return true
    }

    private mutating func hold(_ change: RegistryChange?, by author: String, _ outcome: AccessOutcome) throws(Violation)
    {
        if case .refused(.tooManyRequests, _) = outcome {
            return try require(requests.count >= Approvals.pendingKept, "four eyes: a request finds no room too early")
        }
        guard case .held(let id, let isNew) = outcome else {
            return try require(!needsApproval && change == nil, "four eyes: a request is answered as \(outcome)")
        }
        try require(needsApproval, "four eyes: a change is held while they are off")
        if isNew { requests[id] = Request(author: author, change: change) }
    }

    private mutating func follow(_ change: AccessChange, by author: String, _ outcome: AccessOutcome) throws(Violation)
    {
        switch change {
        case .revoke(let revocation): revoked.insert(revocation.target)
        case .lift(let target): revoked.remove(target)
        case .requireApprovals: needsApproval = true
        case .request(let change, _, _): try hold(change, by: author, outcome)
        case .close(let id, let action, _, _):
            guard outcome == .changed else { return }
            guard let request = requests.removeValue(forKey: id) else {
                throw Violation(description: "four eyes: a request is closed twice")
            }
            try require(action != .approve || author != request.author, "four eyes: one person approves alone")
            guard action == .approve || action == .emergency else { return }
            if let change = request.change { make(change) } else { needsApproval = false }
        case .expire: break
        }
    }

    func compare(with state: LedgerState) throws(Violation) {
        try models.compare(with: state)
        try require(state.privacy.retention, is: retention, "content: the retention policy")
        try require(Set(state.privacy.heldUsers), is: holds, "content: the set of holds")
        try require(state.privacy.erasureCount, is: UInt64(erasures.count), "content: the number of erasures")
        if let rules { try require(state.registry.activeRulesText, is: rules, "content: the text of the rules") }
        for name in LedgerClients.lists + Self.blockKinds.map(\.list) + [Allowances.list] {
            let keys = state.registry.list(name).map { Set($0.page(offset: 0, limit: 100).map(\.value.key)) }
            try require(keys, is: lists[name].map { Set($0.keys) }, "content: the set of a list's entries")
        }
        try require(state.control.analystsMayBlock, is: analystsMayBlock, "content: whether analysts may block")
        try require(
            state.approvals.pending.allSatisfy { requests[$0.id] != nil }, "four eyes: a request waits that has ended")
        try require(state.approvals.isRequired, is: needsApproval, "content: the setting of four eyes")
        try require(Set(state.revocations.all.map(\.target)), is: revoked, "content: the set of revocations")
        let receivers = state.deliveries.webhooks.mapValues {
            Receiver(
                url: $0.url, events: $0.subscription.events, filter: $0.subscription.filter,
                format: $0.subscription.format)
        }
        try require(receivers, is: webhooks, "content: the set of webhooks")
        try require(state.audit.count, is: auditRecords, "content: the length of the audit log")
    }
}
