import Basics
import Kafka
import KafkaIngest
import Ledger
import Synchronization
import Testing

/// What the replicated ledger does with batches: takes one where the last one ended, and writes down exactly what it took.
/// It can be made to be away, to lose answers, and to be slow.
final class LedgerOfOffsets: StreamSink {
    enum Mood: Sendable {
        case well
        /// Takes nothing.
        case away
        /// So many of a hundred are refused; as many are taken, and nobody hears of it; and answers take a moment.
        case troubled(percent: Int, seed: UInt64)
        case refusing(BatchOutcome)
        /// Batches of more records are too large.
        case narrow(records: Int)
        /// Takes batches, and answers each after a second. Once so many have been under way, it answers none.
        case slow(untilUnderWay: Int)
    }

    private struct State {
        var offsets: [KafkaPartition: LedgerOffset] = [:]
        var taken: [KafkaPartition: [TransactionID]] = [:]
        var known: Set<TransactionID> = []
        var deadLetters: [KafkaPartition: [DeadLetter]] = [:]
        var batches: [ProposedGroup] = []
        var isLeading = true
        var reported: [TransactionID] = []
        var mood: Mood
        var random = SeededRandom(seed: 1)
        var failure: KafkaError?
        var conflicts = 0
        var calls = 0
        var mostUnderWay = 0
        var underWay = 0
    }

    private let state: Mutex<State>

    init(_ mood: Mood = .well) {
        var state = State(mood: mood)
        if case .troubled(_, let seed) = mood { state.random = SeededRandom(seed: seed) }
        self.state = Mutex(state)
    }

    var mood: Mood {
        get { state.withLock { $0.mood } }
        set { state.withLock { $0.mood = newValue } }
    }

    var count: Int { state.withLock { $0.known.count } }
    var calls: Int { state.withLock { $0.calls } }
    var conflicts: Int { state.withLock { $0.conflicts } }
    var mostUnderWay: Int { state.withLock { $0.mostUnderWay } }
    var isLeading: Bool { state.withLock { $0.isLeading } }
    /// The payments of the outcomes that were applied, repetitions included.
    var reported: [TransactionID] { state.withLock { $0.reported } }
    var batches: [ProposedGroup] { state.withLock { $0.batches } }
    var offsets: [KafkaPartition: LedgerOffset] { state.withLock { $0.offsets } }
    func ids(_ partition: KafkaPartition) -> [TransactionID] { state.withLock { $0.taken[partition, default: []] } }
    func deadLetters(_ partition: KafkaPartition) -> [DeadLetter] {
        state.withLock { $0.deadLetters[partition, default: []] }
    }

    /// Questions for offsets get this error.
    func fail(with error: KafkaError?) { state.withLock { $0.failure = error } }

    /// As an operator would.
    func reset(_ partition: KafkaPartition, to offset: LedgerOffset?) {
        state.withLock { $0.offsets[partition] = offset }
    }

    func begin(_ partition: KafkaPartition, at offset: LedgerOffset) { reset(partition, to: offset) }

    func nextOffsets() async throws -> [KafkaPartition: LedgerOffset] {
        try state.withLock { state in
            if case .away = state.mood { throw KafkaError(.other, "no leader") }
            if let failure = state.failure { throw failure }
            return state.offsets
        }
    }

    func deletedPayments(since time: Int64) -> DeletedPayments { DeletedPayments() }

    func lead(_ isLeading: Bool) { state.withLock { $0.isLeading = isLeading } }

    func proposal(of report: RecordReading) -> ProposedReport? { nil }

    func apply(_ reports: [RecordReading]) -> [TopicReportResult] {
        state.withLock { state in
            reports.map { report in
                guard case .outcome(_, .id(let id), _) = report, state.known.contains(id) else {
                    return .postponed(RecordFault(.unknownTransaction, "no payment"))
                }
                state.reported.append(id)
                return .applied
            }
        }
    }

    func submit(_ batch: ProposedGroup, answer: @escaping @Sendable (BatchOutcome) -> Void) {
        let (outcome, delay) = state.withLock { state -> (BatchOutcome, Int) in
            state.calls += 1
            state.underWay += 1
            state.mostUnderWay = max(state.mostUnderWay, state.underWay)
            let away = BatchOutcome.unavailable(reason: "no leader", retryAfterMilliseconds: 1)
            switch state.mood {
            case .narrow(let records) where batch.records.count > records: return (.invalid(reason: "too large"), 0)
            case .well, .slow, .narrow: return (Self.apply(batch, &state), 0)
            case .away: return (away, 1)
            case .refusing(let outcome): return (outcome, 1)
            case .troubled(let percent, _):
                let delay = Int.random(in: 0...5, using: &state.random)
                if state.random.chance(percent) { return (away, delay) }
                let outcome = Self.apply(batch, &state)
                return (state.random.chance(percent) ? away : outcome, delay)
            }
        }
        Task {
            if delay > 0 { try? await Task.sleep(for: .milliseconds(delay)) }
            let due = ContinuousClock.now + .seconds(1)
            while case .slow(let count) = mood, .now < due || mostUnderWay >= count {
                try? await Task.sleep(for: .milliseconds(1))
            }
            state.withLock { $0.underWay -= 1 }
            answer(outcome)
        }
    }

    private static func apply(_ batch: ProposedGroup, _ state: inout State) -> BatchOutcome {
        var offsets = state.offsets
        let partitions = batch.origins.map { KafkaPartition($0.range.partition) }
        for (partition, range) in zip(partitions, batch.origins.map(\.range)) {
            let stored = offsets[partition] ?? LedgerOffset(clusterID: range.clusterID, next: range.expectedOffset)
            guard stored.clusterID == range.clusterID, stored.next == range.expectedOffset,
                let waiting = range.waits.applied(to: stored.waiting)
            else {
                state.conflicts += 1
                return .conflict
            }
            offsets[partition] = LedgerOffset(
                clusterID: range.clusterID, next: range.nextOffset, lastRecord: range.lastRecord ?? stored.lastRecord,
                waiting: waiting)
        }
        state.offsets = offsets
        var duplicates = 0
        for (record, place) in zip(batch.records, batch.recordOffsets) {
            guard state.known.insert(record.id).inserted else {
                duplicates += 1
                continue
            }
            state.taken[partitions[place.origin], default: []].append(record.id)
        }
        for (partition, origin) in zip(partitions, batch.origins) {
            state.deadLetters[partition, default: []] += origin.deadLetters
        }
        state.batches.append(batch)
        return .committed(
            StreamReceipt(
                nextOffset: batch.origins[0].range.nextOffset, accepted: batch.records.count - duplicates,
                duplicates: duplicates, deadLetters: batch.deadLetterCount))
    }
}
