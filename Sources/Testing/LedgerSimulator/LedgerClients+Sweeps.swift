internal import Basics
internal import Coordinator
internal import Detection
internal import Ledger
internal import Raft
internal import RaftSimulator

extension RecordSweep: SimulatedChange {
    static var operations: [LedgerClients.Operation] { [LedgerClients.Operation(weight: 2) { $0.sweep(at: $1, $2) }] }
}

extension LedgerClients {
    /// So many fit into an entry of the simulated log.
    private static let recordsOfSweep = 60

    /// As `ShardSweep`, but any node may search, one entry has many shards, and the findings may come late.
    fileprivate func sweep(at machine: LedgerMachine, _ node: LedgerMachine.Process) {
        let state = node.sequencer.committedState.state
        guard machine.store.applied >= state.applied else { return }
        do {
            let sweep = try search(state, erasures: Array(state.privacy.unswept.prefix(4)), machine.store)
            machine.node.after(random.pick([1, 1, 300 * millisecond])) { [self] in
                if cluster.isHostile { send(.change(author: "redoubt", sweep), to: machine) }
            }
        } catch {
            cluster.fail("sweep: \(machine.node.id): \(error)")
        }
    }

    private func search(_ state: LedgerState, erasures: [Erasure], _ store: MemoryStore) throws -> RecordSweep {
        var sweep = RecordSweep(of: state, erasures: erasures)
        for shard in 0..<RecordKey.shardCount {
            let search = SweepSearch(shard: shard, of: state, erasures: erasures)
            var next: RecordKey?
            repeat {
                guard sweep.count < Self.recordsOfSweep else { return sweep }
                let step = try search.step(from: next, limit: 2)
                let found = step.sweep(keeping: Set(step.doubtfulPayments.filter { store.payments[$0] != nil }))
                sweep.trimmed += found.trimmed
                sweep.deleted += found.deleted
                next = step.next
            } while next != nil
        }
        sweep.finishedErasures = erasures.last?.number ?? 0
        return sweep
    }
}
