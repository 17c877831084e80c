import Basics
import Detection
import Ledger
import LedgerFixture
import TestSupport
import Testing

@Suite struct `Reports among payments` {
    private static let rules = """
        counters:
          failed: {by: merchant, where: outcome == declined, within: 1h}
          frauds: {by: user, where: label == fraud, within: 1d}
          held: {by: user, where: decision == review, within: 1h}
        rules:
          - {id: failed, when: counters.failed > 1, points: 0.1, reason: "{counters.failed} failed"}
          - {id: frauds, when: counters.frauds > 0 and counters.held < 2, decision: review}
        """

    /// As it arrives at the leader. The reports have the offsets after the payments.
    private func stretch(_ records: [ProposedRecord], _ reports: [ProposedReport]) throws -> ProposedGroup {
        let waits = reports.indices.map { Int64(records.count + $0) }
        let range = StreamRange(
            partition: StreamPartition(topic: "payments", number: 0), clusterID: "kafka", expectedOffset: 0,
            firstOffset: 0,
            lastOffset: Int64(records.count + reports.count - 1), waits: StreamWaits(begun: waits))
        let origin = StreamOrigin(range: range, offsets: records.indices.map { Int64($0) }, deadLetters: [])
        var group = ProposedGroup(stream: origin, records: records, mayBeKnown: true)
        group.reports = zip(reports, waits).map {
            ProposedReport($0.content, after: $0.after, references: $0.references, source: .init(origin: 0, offset: $1))
        }
        return try ProposedGroup(decoding: group.encoded)
    }

    private func outcome(_ outcome: PaymentOutcome, of id: TransactionID) -> ProposedReport.Content {
        .outcome(OutcomeReport(id: id, outcome: outcome, code: nil))
    }

    @Test(arguments: seeds(20) as [UInt64]) func `have the effect of entries of their own`(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let (single, shared) = (try Business(Self.rules), try Business(Self.rules))
        var (records, reports, decisions) = ([ProposedRecord](), [ProposedReport](), [ScoredDecision]())
        for _ in 0..<40 {
            let record = single.record(
                single.ledger.transaction(user: "u\(random.below(5))", merchant: "m\(random.below(2))"))
            records.append(record)
            if case .accepted(let outcomes) = try single.post([record]), case .accepted(let decision) = outcomes[0] {
                decisions.append(decision)
            }
            for _ in 0..<random.below(3) {
                let id = records[max(0, records.count - 1 - random.below(4))].id
                if random.below(4) == 0 {
                    try single.label(.fraud, id)
                    let label = ProposedLabel(
                        id: id, verdict: .fraud, source: "test", labelledAtMicroseconds: ProposedLabel.undated)
                    reports.append(ProposedReport(.label(label), after: records.count))
                } else {
                    let result: PaymentOutcome = random.below(2) == 0 ? .declined : .authorised
                    try single.report(result, of: id)
                    reports.append(ProposedReport(outcome(result, of: id), after: records.count))
                }
            }
        }
        let update = try shared.ledger.propose([stretch(records, reports)], &shared.leader)
        _ = try shared.commit(update)
        guard case .transactions(_, let groups, _)? = update.command else {
            Issue.record("the stretch has no entry")
            return
        }
        let reasons = try groups[0].records.map { try $0.storedReasons.opened(for: $0.id, shared.ledger.sealer) }
        #expect(reasons == decisions.map(\.reasons) && shared.agrees)
        for record in records {
            #expect(shared.leader.profiles[user: record.userKey] == single.leader.profiles[user: record.userKey])
        }
    }

    @Test func `wait only if they are unknown or refused`() throws {
        let business = try Business()
        var transaction = business.ledger.transaction()
        let first = business.record(transaction)
        transaction.reference = "order-2"
        let second = business.record(transaction)
        let nobody = TransactionID(rawValue: 0)
        let reports = [
            // It is written before its payment.
            ProposedReport(outcome(.authorised, of: nobody), after: 0, references: Array(second.references)),
            ProposedReport(outcome(.authorised, of: first.id), after: 1),
            ProposedReport(outcome(.declined, of: first.id), after: 2),
            ProposedReport(outcome(.authorised, of: nobody), after: 2),
        ]
        _ = try business.commit(business.ledger.propose([stretch([first, second], reports)], &business.leader))
        #expect(business.follower.streams.all.map(\.position.waiting) == [[4, 5]] && business.agrees)
    }
}
