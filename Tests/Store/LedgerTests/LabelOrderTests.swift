import Basics
import Detection
import Ledger
import LedgerFixture
import Raft
import Testing

@Suite struct `Labels of one payment` {
    private static let day: Int64 = 86_400_000_000
    private let ledger = TestLedger()

    /// Each label has its age in days; nil for one without a time.
    private func outcomes(
        _ labels: [(Verdict, Int64?)], in version: ClusterVersion = .latest, distrustsClock: Bool = false
    ) throws -> [LabelOutcome] {
        var (state, database, log) = (LedgerState(version: .initial), TestDatabase(), [Command]())
        try database.commit(
            state.propose(VersionChange(to: version), author: "", nowMicroseconds: newYear).command, &state, &log)
        try database.commit(ledger.propose([ledger.group(ids: [1])], &state).command, &state, &log)
        return try labels.flatMap { verdict, age in
            let label = ledger.label(1, verdict, time: age.map { newYear - $0 * Self.day } ?? ProposedLabel.undated)
            var known = database.payments([label.id])
            known.distrustsClock = distrustsClock
            let update = try state.proposeLabels(
                [label], known: known, nowMicroseconds: newYear, sealer: ledger.sealer)
            if update.command != nil { try database.commit(update.command, &state, &log) }
            return update.outcome
        }
    }

    @Test func `count by their times`() throws {
        #expect(try outcomes([(.legitimate, 1), (.fraud, 21), (.fraud, 0)]) == [.accepted, .outdated, .changed])
    }

    @Test func `count by arrival at the same time, and without one`() throws {
        #expect(try outcomes([(.fraud, 3), (.legitimate, 3), (.fraud, nil)]) == [.accepted, .changed, .changed])
        #expect(try outcomes([(.fraud, -1), (.legitimate, nil)]) == [.accepted, .changed])
    }

    @Test func `keep the later time of the same verdict`() throws {
        #expect(try outcomes([(.fraud, 9), (.fraud, 1), (.legitimate, 5)]) == [.accepted, .unchanged, .outdated])
    }

    @Test func `can correct a stored one with a mistyped year`() throws {
        #expect(try outcomes([(.fraud, -13_000), (.legitimate, 1)]) == [.accepted, .changed])
    }

    @Test func `keep their order under a leader whose clock may be behind`() throws {
        #expect(try outcomes([(.fraud, -9), (.legitimate, -5)], distrustsClock: true) == [.accepted, .outdated])
    }

    @Test func `know each other although those between them turn the memory`() throws {
        let memories = LedgerConfiguration(transactionIDs: 40, idempotencyKeys: 4, users: 4, merchants: 4, labels: 2)
        var (state, database, log) = (
            LedgerState(configuration: memories, version: .initial), TestDatabase(), [Command]()
        )
        try database.commit(ledger.propose([ledger.group(ids: Array(1...6))], &state).command, &state, &log)
        let labels = [1, 2, 3, 4, 5, 6].map { ledger.label($0) } + [ledger.label(1, .legitimate)]
        let update = try state.proposeLabels(
            labels, known: database.payments(labels.map(\.id)), nowMicroseconds: newYear, sealer: ledger.sealer)
        #expect(update.outcome.last == .changed)
    }
}
