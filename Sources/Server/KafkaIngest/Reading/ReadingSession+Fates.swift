import API
import Basics
import Kafka
import Ledger
import Synchronization

/// Counting what the ledger has passed.
extension ReadingSession {
    func count(_ batch: TimeMerge.Batch, _ outcome: BatchOutcome) {
        var passed = batch.lanes.map { (lane: $0, fates: merge.lanes[$0].takeFates()) }
        var correction = RecordFates()
        if case .committed(let receipt) = outcome {
            correction.correct(for: batch.group, by: receipt)
            // The answer is for all topics together. It tells each one's share only if all payments were refused.
            if receipt.accepted + receipt.duplicates == 0 {
                for (index, origin) in batch.group.origins.enumerated() where !origin.offsets.isEmpty {
                    passed[index].fates.move(origin.offsets.count, from: .stored, to: .deadLetter)
                    correction.move(origin.offsets.count, from: .deadLetter, to: .stored)
                }
            }
        }
        worker.state.withLock { state in
            state.counters.count(outcome, records: batch.group.records.count)
            state.fates.add(correction)
            for (lane, fates) in passed { add(fates, of: lane, to: &state) }
        }
    }

    /// After an answer that was lost, or late.
    func countFates(of lane: Int) {
        let fates = merge.lanes[lane].takeFates()
        if !fates.isEmpty { worker.state.withLock { add(fates, of: lane, to: &$0) } }
    }

    private func add(_ fates: RecordFates, of lane: Int, to state: inout StreamWorkerState) {
        state.fates.add(fates)
        state.topics[merge.lanes[lane].partition.topic]?.add(fates, nowMilliseconds: monotonicMilliseconds())
    }
}
