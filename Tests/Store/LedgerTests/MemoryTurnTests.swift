import Basics
import Ledger
import Raft
import Testing

@Suite struct `Memory that turns within an entry` {
    private let ledger = TestLedger()
    private var state = LedgerState(
        configuration: LedgerConfiguration(transactionIDs: 4, idempotencyKeys: 4, users: 4, merchants: 4, labels: 4))

    /// So many new payments with keys come first that memory forgets all that it had.
    private mutating func outcome(of group: ProposedGroup) throws -> String? {
        _ = try ledger.propose([ledger.group(ids: [1], key: 1, keyFingerprint: 7)], &state)
        state.confirm(at: state.applied.next)
        let others = (10..<20).map { ledger.group(ids: [$0], key: UInt128($0)) }
        return try ledger.propose(others + [group], &state).summary.last
    }

    @Test mutating func `still knows a repetition`() throws {
        let found = try outcome(of: ledger.group(ids: [1]))
        #expect(found == "duplicate")
    }

    @Test mutating func `still refuses another payment under the id`() throws {
        let found = try outcome(of: ledger.group(ids: [1], user: "eve"))
        #expect(found == "reused 1")
    }

    @Test mutating func `still knows a key`() throws {
        let found = try outcome(of: ledger.group(ids: [2], key: 1, keyFingerprint: 7))
        #expect(found == "key of 1 +1")
    }

    @Test mutating func `still knows the entry's own first payment`() throws {
        let found = try outcome(of: ledger.group(ids: [10]))
        #expect(found == "duplicate")
    }
}
