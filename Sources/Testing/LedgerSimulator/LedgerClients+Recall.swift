internal import Basics
internal import Coordinator
internal import Detection
internal import Ledger
internal import LedgerStore
internal import Raft
internal import RaftSimulator

extension RecallStep: SimulatedChange {
    static var operations: [LedgerClients.Operation] { [LedgerClients.Operation(weight: 3) { $0.recall(at: $1, $2) }] }
}

extension LedgerClients {
    /// As `RecallJob`, but any node may read, several may do so at once, and a step may come late.
    fileprivate func recall(at machine: LedgerMachine, _ node: LedgerMachine.Process) {
        let state = node.sequencer.committedFold.state
        guard version >= .v0_4, machine.store.applied >= state.applied, var step = RecallStep(after: state) else {
            return
        }
        let limit = random.pick([5, 40, 40])
        switch step.from {
        case .payments(let id): step.add(machine.store.recalledPayments(through: id), limit: limit)
        case .keys(let key): step.add(machine.store.recalledKeys(from: key), limit: limit)
        case .profiles(let first):
            let users = Self.userKeys.map(Int64.init(bitPattern:)).filter { $0 >= first }.sorted().prefix(2)
            let known = state.profiles.paymentCounts(of: users.map(UInt64.init(bitPattern:)))
            let payments = machine.store.settledPayments(through: step.index)
            guard let customers = try? payments.customers(beyond: known, node.sealer) else { return }
            step.add(customers, through: users.last ?? .max)
        }
        machine.node.after(random.pick([1, 1, 100 * millisecond])) { [self, step] in
            guard cluster.isHostile else { return }
            send(.change(author: "redoubt", step), to: machine) { [self] outcome in
                if outcome.decoded(as: RecallStep.self) == .changed { continueRecall() }
            }
        }
    }

    /// Otherwise few runs would get to the profiles.
    private func continueRecall() {
        cluster.after(20 * millisecond) { [self] in
            for machine in world.machines { if let node = machine.process { recall(at: machine, node) } }
        }
    }
}

extension MemoryStore {
    fileprivate func recalledPayments(through last: TransactionID) -> [RecalledPayment] {
        payments.filter { $0.key <= last }.sorted { $0.key > $1.key }.map { id, row in
            var payment = RecalledPayment(
                id: id, fingerprint: row.fingerprint, userKey: row.userKey, occurredAtMicroseconds: row.occurredAt)
            payment.references = row.references
            return payment
        }
    }

    fileprivate func recalledKeys(from first: IdempotencyKey) -> [RecalledKey] {
        let rest = keys.filter { $0.key.digest >= first.digest }
        return rest.map { RecalledKey($0.key, $0.value) }.sorted { $0.key.digest < $1.key.digest }
    }

    fileprivate func settledPayments(through index: LogIndex) -> [SettledPayment] {
        let rows = payments.filter { $0.value.index <= index }
        return rows.sorted { ($0.value.index, $0.key) < ($1.value.index, $1.key) }.map { id, row in
            SettledPayment(
                id: id, userKey: row.userKey, body: row.body, acceptedAtMicroseconds: row.occurredAt,
                ruling: row.ruling, verdict: row.labels.newest(before: index.next)?.verdict,
                outcome: row.outcomes.newest(before: index.next))
        }
    }
}

extension LedgerModel {
    /// A recalled profile is that of the payments as they are at its entry, however long ago they were read.
    func checkRecall(by command: Command, in state: LedgerState, _ store: MemoryStore) throws(Violation) {
        guard case .change(_, _, let step as RecallStep) = command else { return }
        if step.next == nil { count(Counted.recallFinished) }
        for user in step.customers.map(\.recalled.userKey) {
            count(Counted.profileRecalled)
            let fresh = try? store.settledPayments(through: store.applied).customers(beyond: [user: 0], sealer)
            try require(state.profiles[user: user] == fresh?.first?.recalled.profile, "recall: an outdated profile")
        }
    }
}
