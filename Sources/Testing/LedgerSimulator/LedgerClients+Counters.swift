internal import Basics
internal import Coordinator
internal import Detection
internal import Ledger
internal import LedgerStore
internal import Raft
internal import RaftSimulator

/// `fillCounters` makes them, because it needs a node's tables.
extension CounterFill: SimulatedChange {
    static var operations: [LedgerClients.Operation] { [] }
}

/// Own data, and the counters that read it.
extension LedgerClients {
    /// Continues a list of rules. The model recounts the first four counters.
    static let countingRules = """

          - { id: busy, when: counters.cards > 3 and counters.stops < 2, decision: challenge }
        fields: { card: id, cvc: text }
        counters:
          events: { by: user, within: 90d }
          declines: { by: user, where: outcome == declined, within: 90d }
          frauds: { by: user, where: label == fraud, within: 90d }
          failed_frauds: { by: user, where: 'label == fraud and fields.cvc == "fail"', within: 90d }
          cards: { by: merchant, distinct: fields.card, where: not known(outcome), within: 1d }
          shops: { by: [fields.card, user], distinct: merchant, within: 1h }
          stops: { by: fields.card, sum: amount, where: decision != approve, within: 1h, in: EUR }
        """

    /// Continues those counters.
    static let furtherCounters = """

          kronor: { by: user, sum: amount, in: SEK, where: not known(outcome), within: 90d }
          paid: { by: user, where: course == went_through, within: 1d }
          gap: { by: user, since: last, where: not known(outcome), within: 1d }
        """

    func addOwnData(to transaction: inout Transaction) {
        if random.chance(percent: 30) { transaction.reference = "order-\(nextNumber())" }
        if random.chance(percent: 15) { transaction.providerReference = "charge-\(nextNumber())" }
        if random.chance(percent: 70) {
            let email = "buyer\(random.next(below: 6))\(random.pick(["", "+shop"]))@example.org"
            transaction.fields = OwnFields([.init("card", "\(random.next(below: 30))"), .init("email", email)])
        }
        if random.chance(percent: 5) { transaction.channel = PaymentChannel.merchantInitiated.name }
        if random.chance(percent: 15) { transaction.outcome = random.pick(PaymentOutcome.allCases).name }
        if random.chance(percent: 10) { transaction[.kind] = random.pick(EventKind.allCases).name }
        if random.chance(percent: 10) { transaction.userID = "" }
    }

    /// As `CounterService.fill`, but any node may think that it leads.
    func fillCounters(at machine: LedgerMachine, _ node: LedgerMachine.Process) {
        let state = node.sequencer.committedState.state
        guard machine.store.applied >= state.applied, let order = state.profiles.counters.nextFill,
            let began = state.changes.index(of: order.filling.revision)
        else { return }
        let (step, payments) = machine.store.nextStep(of: order.filling, began: began, limit: random.pick([5, 30]))
        guard let parts = try? order.parts(of: payments, node.sealer) else { return }
        let fill = CounterFill(step, parts: parts, afterErasures: state.privacy.erasureCount)
        send(.change(author: "redoubt", fill), to: machine)
    }
}
