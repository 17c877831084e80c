internal import HistoryChecker

/// Something of which the cluster seems to have a single copy: a payment with its label, a batch, the revision of an
/// alert, a list, or the version of the rules.
struct Register {
    enum Step: Hashable, Sendable {
        /// A payment is accepted. One that is there stays as it is.
        case add
        /// Another verdict replaces the present one, and the same verdict changes nothing. `effect` is which of them
        /// the answer names; nil: there was no answer.
        case label(String, effect: String?)
        case write(String)
        /// Replaces the expected value, and no other.
        case swap(String, for: String)
        case read(String)
        /// An answer that only says what is not there.
        case readOther(than: String)

        var isRead: Bool {
            switch self {
            case .read, .readOther: true
            case .add, .label, .write, .swap: false
            }
        }
    }

    struct Observation {
        var call: Linearizability.Call<Step>
        /// Of the call. Nil: the node's tables at the end.
        var number: Int?
        var node: Int
        /// What was read, where the register is a batch.
        var payment: String?
        /// A read of the node's own copy, which may be old.
        var isLocal = false
    }

    var initial: String
    var observations: [Observation] = []

    /// The value after a step; nil if the step can't have had this answer.
    static func apply(_ step: Step, _ value: String) -> String? {
        switch step {
        case .add: return value == "absent" ? "none" : value
        case .write(let new): return new
        case .swap(let new, let expected): return value == expected ? new : nil
        case .read(let answer): return value == answer ? value : nil
        case .readOther(let answer): return value != answer ? value : nil
        case .label(let new, let effect):
            guard value != "absent" else { return nil }
            let isSame = verdict(new) == verdict(value)
            let real = value == "none" ? "accepted" : isSame ? "unchanged" : "changed"
            guard effect == nil || effect == real else { return nil }
            return isSame ? value : new
        }
    }

    private static func verdict(_ label: String) -> Substring { label.prefix { $0 != ":" } }
}

/// The registers of a history, by their names.
struct RunRegisters {
    private(set) var all: [String: Register] = [:]
    /// For each payment of a batch the name of the batch, which is there whole or not at all.
    private var batches: [String: String] = [:]
    /// When each payment was sent first.
    private var sent: [String: Int64] = [:]
    private var idsByUser: [String: [String]] = [:]
    private var idsByKey: [String: String] = [:]
    /// Later than all calls.
    private let end: Int64

    init(_ history: RunHistory) {
        end = max(history.ended, history.calls.map(\.ended).max() ?? 0) + 1
        for call in history.calls where call.outcome == .ok {
            if let key = call.key, let id = call.transactions.first { idsByKey[key] = id }
        }
        for call in history.calls where call.isPayment || call.kind == .payInvalid { notePayments(of: call) }
        for call in history.calls { add(call) }
        addTables(history.stored)
    }

    /// The payments that a call is for. Only an answer names the one that belongs to a key.
    private func payments(of call: CallRecord) -> [String] {
        let ids = call.asked ?? call.transactions
        return ids.isEmpty ? call.key.flatMap { idsByKey[$0] }.map { [$0] } ?? [] : ids
    }

    private mutating func notePayments(of call: CallRecord) {
        let ids = payments(of: call)
        for (place, id) in ids.enumerated() {
            if sent[id] == nil, let users = call.users, place < users.count {
                idsByUser[users[place], default: []].append(id)
            }
            sent[id] = min(sent[id] ?? .max, call.sent)
            // The topic has each payment for itself.
            if call.kind == .batch, call.acknowledger == nil { batches[id] = "the batch of \(ids[0])" }
        }
    }

    // MARK: Calls

    private mutating func add(_ call: CallRecord) {
        if let object = call.object { return add(call, on: object) }
        let returned = call.outcome == .unknown ? nil : call.ended
        func observation(_ step: Register.Step, returned: Int64?) -> Register.Observation {
            Register.Observation(
                call: .init(step, invoked: call.sent, returned: returned), number: call.number, node: call.node,
                isLocal: call.kind == .readLocal)
        }
        switch call.kind {
        case .pay, .payKeyed, .batch, .stream:
            guard call.outcome != .refused else { return }
            // What the brokers have acknowledged reaches the ledger some time before the end. A node answers only
            // once the ledger has a payment, also if it went through the topic.
            let isLate = call.kind == .stream && call.outcome == .ok
            let added = observation(.add, returned: isLate ? end - 1 : returned)
            let ids = payments(of: call)
            for id in ids { note(added, id) }
            if let batch = ids.first.flatMap({ batches[$0] }) { note(added, batch) }
        case .label where call.status == 404:
            for id in call.transactions { note(observation(.read("absent"), returned: returned), id) }
        case .label where call.outcome != .refused:
            let step = Register.Step.label(call.value ?? "", effect: call.effect)
            for id in call.transactions { note(observation(step, returned: returned), id) }
        case .labels where call.outcome != .refused:
            for payment in call.payments ?? [] {
                let isThere = payment.effect != "unknown_transaction"
                let step = isThere ? Register.Step.label(payment.label ?? "", effect: payment.effect) : .read("absent")
                note(observation(step, returned: returned), payment.id)
            }
        case .read where call.outcome == .ok, .readLocal where call.outcome == .ok:
            guard let value = call.value, let id = call.transactions.first else { return }
            noteRead(observation(.read(value), returned: returned), id)
        case .page where call.outcome == .ok:
            let payments = call.payments ?? []
            // A payment with a key that was never answered has an id that no client knows.
            for payment in payments where sent[payment.id] != nil {
                noteRead(observation(.read(payment.label ?? "none"), returned: returned), payment.id)
            }
            guard let since = call.since, let user = call.users?.first else { return }
            let found = Set(payments.map(\.id))
            for id in idsByUser[user] ?? [] where !found.contains(id) && (since...call.ended).contains(sent[id]!) {
                noteRead(observation(.read("absent"), returned: returned), id)
            }
        default: break
        }
    }

    /// A call on rules, a list or an alert.
    private mutating func add(_ call: CallRecord, on object: String) {
        func note(_ step: Register.Step, returned: Int64?) {
            all[object, default: Register(initial: object.hasPrefix("list") ? "absent" : "0")].observations.append(
                Register.Observation(
                    call: .init(step, invoked: call.sent, returned: returned), number: call.number, node: call.node,
                    isLocal: call.kind == .readLocal))
        }
        let isConflict = call.status == (call.kind == .rules ? 412 : 409)
        guard let value = call.value, call.outcome != .refused || isConflict else { return }
        let returned = call.outcome == .unknown ? nil : call.ended
        switch (call.kind, call.expected) {
        case (.read, _), (.readLocal, _): note(.read(value), returned: returned)
        case (_, nil): note(.write(value), returned: returned)
        case (_, let expected?):
            let change = Register.Step.swap(value, for: expected)
            if call.outcome == .ok, call.effect != "unchanged" { return note(change, returned: returned) }
            // A copy of the request may have made the change: nodes send it again when the leader changes.
            note(change, returned: nil)
            guard call.outcome != .unknown else { return }
            note(isConflict ? .readOther(than: expected) : .read(value), returned: returned)
        }
    }

    private mutating func note(_ observation: Register.Observation, _ name: String) {
        all[name, default: Register(initial: "absent")].observations.append(observation)
    }

    /// A read of a payment is one of its batch too.
    private mutating func noteRead(_ observation: Register.Observation, _ id: String) {
        note(observation, id)
        guard let batch = batches[id] else { return }
        var observation = observation
        observation.payment = id
        if observation.call.step != .read("absent") { observation.call.step = .readOther(than: "absent") }
        note(observation, batch)
    }

    // MARK: Tables

    /// Nodes with the same content count once.
    private mutating func addTables(_ stored: [StoredRecord]) {
        let tables = stored.map { (node: $0.node, ids: Set($0.transactions), labels: $0.labels) }
        func add(_ name: String, _ look: (Set<String>, [String: String]?) -> Register.Step) {
            var seen: Set<Register.Step> = []
            for table in tables {
                let step = look(table.ids, table.labels)
                guard seen.insert(step).inserted else { continue }
                note(Register.Observation(call: .init(step, invoked: end, returned: end), node: table.node), name)
            }
        }
        for id in sent.keys {
            add(id) { ids, labels in
                guard ids.contains(id) else { return .read("absent") }
                return labels.map { .read($0[id] ?? "none") } ?? .readOther(than: "absent")
            }
        }
        for (batch, lines) in Dictionary(grouping: batches.keys, by: { batches[$0]! }) {
            add(batch) { ids, _ in
                let missing = lines.filter { !ids.contains($0) }
                if missing.isEmpty { return .readOther(than: "absent") }
                return .read(missing.count == lines.count ? "absent" : "without \(missing.min()!)")
            }
        }
    }
}
