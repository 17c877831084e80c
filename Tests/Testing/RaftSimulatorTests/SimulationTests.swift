import RaftSimulator
import Testing

@Suite("Simulated clusters")
struct SimulationTests {
    @Test("violate no invariant while everything fails, and recover when a majority is healed")
    func survive() {
        var batch = Batch(seeds: 1...300, jobs: 2)
        batch.maxFailures = 3
        let summary = batch.run()
        for failure in summary.failures { Issue.record("seed \(failure.seed): \(failure.what)") }
        #expect(summary.seeds == 300)
        #expect(summary.absent.isEmpty, "never exercised: \(summary.absent)")
        #expect(summary.undecided == 0)
    }

    @Test("keep a majority of disks after the loss of the only one with the latest snapshot")
    func loseLatestSnapshot() {
        #expect(Batch(seeds: 763_020_489...763_020_489, jobs: 1).run().failures.map(\.what) == [])
    }

    @Test("finish a snapshot soon after a long silence of its receiver", arguments: [UInt64(490_192_161), 490_194_090])
    func resumeSnapshot(seed: UInt64) {
        #expect(Batch(seeds: seed...seed, jobs: 1).run().failures.map(\.what) == [])
    }

    @Test("elect their only voter though it is unfit, while a learner keeps winning and stepping down")
    func electUnfitVoter() {
        #expect(Batch(seeds: 12_029_030...12_029_030, jobs: 1).run().failures.map(\.what) == [])
    }

    @Test("are the same to the byte for the same seed", arguments: [UInt64(3), 66, 70, 98, 143])
    func replay(seed: UInt64) throws {
        let plan = PlanGenerator.plan(seed: seed)
        let first = try #require(Simulation.run(plan, tracing: true).trace)
        let again = try #require(Simulation.runGuarded(PlanGenerator.plan(seed: seed), tracing: true).trace)
        #expect(first.lines.count > 1_000)
        #expect(first.digest == again.digest)
        #expect(first.lines.count == again.lines.count)
        let difference = zip(first.lines, again.lines).first { $0 != $1 }
        #expect(difference == nil)
    }

    @Test("differ from seed to seed")
    func differ() {
        let digests = Set((UInt64(0)..<10).map { PlanGenerator.plan(seed: $0).hostileTime })
        #expect(digests.count > 5)
    }

    @Test("run the same with and without a trace")
    func tracingChangesNothing() {
        for seed in UInt64(0)..<10 {
            let plan = PlanGenerator.plan(seed: seed)
            let silent = Simulation.run(plan, tracing: false)
            let traced = Simulation.run(plan, tracing: true)
            #expect(silent.steps == traced.steps && silent.simulated == traced.simulated)
        }
    }
}
