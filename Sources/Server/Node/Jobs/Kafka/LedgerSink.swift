import API
import Basics
import Coordinator
import Kafka
import KafkaIngest
import Ledger
import Raft
import Services

/// Passes the worker's batches to this node's coordinator.
struct LedgerSink: StreamSink {
    /// The time limit of a batch; elections count. Then the worker submits it again.
    private static let deadlineMilliseconds = 10_000
    private static let pauseMilliseconds = 100

    let coordinator: Coordinator
    /// The topics with a mapping, a root or a filter.
    let ownTopics: Set<String>

    var isLeading: Bool { coordinator.sequencer.notices.term != nil }

    func submit(_ batch: ProposedGroup, answer: @escaping @Sendable (BatchOutcome) -> Void) {
        coordinator.submitStream(batch, ownTopics: ownTopics, deadlineMilliseconds: Self.deadlineMilliseconds) {
            answer(Self.outcome($0))
        }
    }

    func proposal(of report: RecordReading) -> ProposedReport? {
        switch report {
        case .outcome(let outcome, let payment, _):
            return proposal(.outcome(coordinator.prepared(outcome)), about: payment)
        case .label(let label, let payment): return proposal(.label(label), about: payment)
        case .payment, .skipped, .fault: return nil
        }
    }

    private func proposal(_ content: ProposedReport.Content, about payment: NamedPayment) -> ProposedReport {
        switch payment {
        case .id(let id): ProposedReport(content.about(id))
        case .references(let texts):
            ProposedReport(content, references: texts.map { IdempotencyKey(reference: $0, coordinator.blindIndex) })
        }
    }

    func apply(_ reports: [RecordReading]) async throws -> [TopicReportResult] {
        try await TopicReporter(coordinator: coordinator, author: "redoubt").apply(reports)
    }

    func deletedPayments(since time: Int64) -> DeletedPayments {
        DeletedPayments(coordinator.known(\.privacy), since: time, at: coordinator.clock.now)
    }

    func nextOffsets() async throws -> [KafkaPartition: LedgerOffset] {
        let streams = try await coordinator.kafka.streams(
            consistency: .linearizable, deadlineMilliseconds: Self.deadlineMilliseconds)
        return Dictionary(
            uniqueKeysWithValues: streams.all.map { partition, position in
                (
                    KafkaPartition(partition),
                    LedgerOffset(
                        clusterID: position.clusterID, next: position.nextOffset, lastRecord: position.lastRecord,
                        waiting: position.waiting)
                )
            })
    }

    func begin(_ partition: KafkaPartition, at offset: LedgerOffset) async throws {
        let position = StreamPosition(clusterID: offset.clusterID, nextOffset: offset.next)
        _ = try await coordinator.kafka.changeStream(
            StreamChange(partition: StreamPartition(partition), position: position), onlyIfUnknown: true,
            author: "redoubt")
    }

    private static func outcome(_ result: Result<StreamOutcome, BackendError>) -> BatchOutcome {
        switch result {
        case .success(.committed(let receipt, _)): return .committed(receipt)
        case .success(.refused(let refusal)):
            switch refusal {
            case .offsetConflict, .streamChanged: return .conflict
            case .tooManyStreams(let limit): return .tooManyPartitions(limit: limit)
            }
        case .failure(let error):
            switch error {
            case .overloaded(let reason, let seconds), .unavailable(let reason, let seconds):
                return .unavailable(
                    reason: reason, retryAfterMilliseconds: min(Self.pauseMilliseconds, 1_000 * seconds))
            case .deadlineExceeded:
                return .unavailable(
                    reason: "the leader did not answer in time", retryAfterMilliseconds: Self.pauseMilliseconds)
            // An error of this node, such as different sealing keys. The batch itself is valid.
            case .internal(let reason):
                return .unavailable(reason: reason, retryAfterMilliseconds: 10 * Self.pauseMilliseconds)
            case .invalid, .conflict, .notFound, .idempotencyKeyReused, .transactionIDReused, .referenceReused,
                .invalidRules:
                return .invalid(reason: "\(error)")
            }
        }
    }
}
