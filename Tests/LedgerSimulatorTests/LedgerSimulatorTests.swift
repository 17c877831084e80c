import LedgerSimulator
import RaftSimulator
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
}
