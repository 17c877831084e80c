internal import Basics
internal import Coordinator
internal import Detection
internal import Ledger
internal import RaftSimulator

/// Outcomes, with all that they may bring.
extension LedgerClients {
    func reportOutcomes(at machine: LedgerMachine) {
        guard let node = machine.process else { return }
        if random.chance(percent: 30) { return resend(at: machine, node) }
        let reports = (0..<random.within(1...3)).map { _ in report(of: anyID()) }
        send(.outcomes(reports), to: machine)
        // Its look-up is overtaken by the outcome.
        if random.chance(percent: 30) { send(.labels([label(of: reports[0].id, node)]), to: machine) }
    }

    /// Makes outcomes and labels of most records whose waits the group begins. Many are about its own payments.
    func reports(in group: ProposedGroup, _ node: LedgerMachine.Process) -> [ProposedReport] {
        var reports: [ProposedReport] = []
        for (index, origin) in group.origins.enumerated() {
            for offset in origin.range.waits.begun where random.chance(percent: 85) {
                let own = group.records.isEmpty || random.chance(percent: 40) ? nil : random.pick(group.records)
                let id = own?.id ?? anyID()
                let details = report(of: id)
                // The model does not know whether a deleted payment still holds a reference.
                let outcome = OutcomeReport(
                    id: id, outcome: details.outcome, code: details.code, fields: details.fields)
                reports.append(
                    ProposedReport(
                        random.chance(percent: 60) ? .outcome(outcome) : .label(label(of: id, node)),
                        after: random.within((reports.last?.after ?? 0)...group.records.count),
                        references: Array((own.map { Array($0.references) } ?? []).prefix(random.next(below: 2))),
                        source: ProposedReport.Source(origin: index, offset: offset)))
            }
        }
        return reports
    }

    /// There are few values, so that reports meet their own and those of others.
    private func report(of id: TransactionID) -> OutcomeReport {
        let outcome = random.pick(PaymentOutcome.allCases)
        let code = random.pick([nil, nil, "05", "51"])
        let names = ["avs", "cvc"].filter { _ in random.chance(percent: 40) }
        return OutcomeReport(
            id: id, outcome: outcome, code: code,
            providerReference: random.chance(percent: 40) ? "late-\(random.next(below: 12))" : nil,
            fields: OwnFields(names.map { OwnFields.Field($0, random.pick(["fail", "fail", "pass"])) }))
    }

    /// As `Coordinator.resend`, but with tables that may lag.
    private func resend(at machine: LedgerMachine, _ node: LedgerMachine.Process) {
        var payment = earlierPayment(node)
        payment.transaction.outcome = payment.transaction.outcome ?? PaymentOutcome.declined.name
        payment.transaction.fields = OwnFields(payment.transaction.fields.all + [OwnFields.Field("cvc", "fail")])
        let record = payment.record(node)
        send(.groups([ProposedGroup(records: [record], mayBeKnown: true)]), to: machine) { [self, payment] outcome in
            guard case .groups(let outcomes) = outcome, outcomes[0].isReuse, let node = machine.process else { return }
            let holders = machine.store.lookUp(ids: [], keys: Array(record.references)).keys.mapValues(\.first)
            var stored: [TransactionID: Resending.Payment] = [:]
            for (id, row) in machine.store.payments([record.id] + holders.values).payments {
                guard let transaction = try? TransactionBody.open(row.body, of: id, node.sealer) else { return }
                stored[id] = Resending.Payment(transaction.with(row.outcome), fingerprint: row.fingerprint)
            }
            var resending = Resending(payments: stored, holders: holders)
            resending.add(record, payment.transaction, isOccurrenceGiven: true, firstID: record.id)
            let reports = resending.reports.map(\.report)
            guard !reports.isEmpty else { return }
            cluster.count(Counted.resent)
            send(.groups([ProposedGroup(records: resending.records, mayBeKnown: true)]), to: machine) { _ in
                if machine.process != nil { self.send(.outcomes(reports), to: machine) }
            }
        }
    }
}
