import Basics
import Coordinator
import Ledger
import LedgerSimulator
import Raft
import RaftLog
import RaftSimulator
import Synchronization
import TestSupport
import Testing

@Suite("The simulated ledger")
struct LedgerSimulatorTests {
    @Test(arguments: seeds(3) as [UInt64]) func `runs the same way with the same seed`(seed: UInt64) throws {
        let runs = (0..<2).map { _ in Simulation.run(Subject.ledger.plan(seed), of: .ledger, tracing: true) }
        #expect(runs[0].failure == nil)
        #expect(runs[0].calls > 0)
        #expect(try #require(runs[0].trace).digest == runs[1].trace?.digest)
    }

    /// A run also checks that leader and followers agree on each change, and that a checkpoint holds all of it.
    @Test func `makes every kind of change, whose entries and messages are whole or refused`() throws {
        let entries = Mutex<[LogEntry]>([])
        let subject = Subject.ledger { log in entries.withLock { $0 += log.filter { $0.kind == .command } } }
        // Only version 0.4.0 proposes a recall.
        var missing = Set(ControlState.kinds.map { $0.kind.name }).subtracting([RecallStep.kind.name])
        for seed in UInt64(1)...100 where !missing.isEmpty {
            #expect(Simulation.run(subject.plan(seed), of: subject, tracing: false).failure == nil)
            for entry in entries.withLock({ exchange(&$0, with: []) }) {
                guard case .change(let time, let author, let change) = try Command.decode(entry.payload),
                    missing.remove(type(of: change).kind.name) != nil
                else { continue }
                let bytes = Command.change(timeMicroseconds: time, author: author, change).encode()
                #expect(bytes.indices.allSatisfy { (try? Command.decode(Array(bytes[..<$0]))) == nil })
                for condition in [nil, Precondition(match: .any)] {
                    let proposal = Proposal.numbered(RequestNumber(1), .change(author: author, change, if: condition))
                    let message = CoordinatorMessage.forward(batch: 1, proposal).encode()
                    #expect(try message.withUnsafeBytes(CoordinatorMessage.decode).encode() == message)
                }
            }
        }
        #expect(missing.isEmpty)
    }
}
