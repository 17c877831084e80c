import Basics
import Coordinator
import Ledger
import NodeFixture
import Raft
import RaftLog
import Security
import Services
import Testing

@Suite(.timeLimit(.minutes(5))) struct `A node that has started` {
    private let eve = Principal(subject: "eve", roles: [.operator], tokenID: "t")
    private let target = Revocation.Target(.token, "t")

    private func entry(_ index: UInt64, _ command: Command) -> LogEntry {
        LogEntry(index: LogIndex(index), term: Term(1), kind: .command, payload: command.encode())
    }

    private var log: [LogEntry] {
        let revocation = Revocation(target, author: "ada", timeMicroseconds: 1)
        return [
            entry(1, .change(timeMicroseconds: 1, author: "ada", VersionChange(to: .latest))),
            entry(2, .change(timeMicroseconds: 1, author: "ada", AccessChange.revoke(revocation))),
        ]
    }

    @Test func `refuses a token that is revoked in its log before it has applied that, until it is lifted`()
        async throws
    {
        let node = try SoloNode(
            log: log + [entry(3, .change(timeMicroseconds: 1, author: "ada", AccessChange.lift(target)))])
        defer { node.stop() }
        #expect(!node.access.isRevoked(eve))
        node.access.recallRevocations(in: log)
        for (index, isRevoked) in [(1, true), (2, true), (3, false)] {
            try await node.commit(through: LogIndex(UInt64(index)))
            _ = try await node.access.revocations(consistency: .local)
            #expect(node.access.isRevoked(eve) == isRevoked)
        }
    }
}
