import Coordinator
import Ledger
import Raft
import TestSupport
import Testing

@Suite("Digests of the state")
struct StateDigestsTests {
    @Test(
        "The last of many verifications has its digest, however quickly they follow each other", .timeLimit(.minutes(5))
    )
    func last() async throws {
        let digests = StateDigests()
        // The state is as large as a node's, so that the next verification comes before a digest is finished.
        var state = LedgerState(configuration: LedgerConfiguration())
        for index in 1...100 {
            state.advance(to: LogIndex(UInt64(index)))
            digests.compute(state, at: LogIndex(UInt64(index)))
        }
        try await eventually { digests.digest(at: LogIndex(100)) != nil }
        #expect(digests.digest(at: LogIndex(100)) == state.digest())
        // The verifications in between were skipped, and a later one is still computed.
        digests.compute(state, at: LogIndex(101))
        try await eventually { digests.digest(at: LogIndex(101)) != nil }
    }
}
