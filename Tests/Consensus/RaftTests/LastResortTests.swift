import Raft
import Testing

@Suite struct `A node that should not lead` {
    /// The tick at which it first asks for votes.
    private func firstCampaign(after events: [Event]) -> Int? {
        var node = Raft.fixture(1, of: [1, 2, 3])
        var effects: [Effect] = []
        for event in events { node.step(event, into: &effects) }
        return (1...200).first { _ in
            node.step(.tick, into: &effects)
            return node.status.role == .preCandidate
        }
    }

    @Test func `campaigns once the others have had three election timeouts`() throws {
        #expect((30...42).contains(try #require(firstCampaign(after: [.mayLead(false)]))))
    }

    @Test func `never campaigns while it can't write its log`() {
        #expect(firstCampaign(after: [.mayLead(false), .disk(.full)]) == nil)
    }
}
