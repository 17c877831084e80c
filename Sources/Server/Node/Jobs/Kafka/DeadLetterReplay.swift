import API
import Basics
import Coordinator
import Gateway
import Kafka
import KafkaIngest
import Ledger
import Security
import Services

/// Reads one page of dead letters again with this node's settings, and submits what they hold as the API would.
///
/// A letter is deleted only after its event is committed. If the node fails in between, the next replay finds a duplicate:
/// a payment's id and a label's number come from the record's place, and an outcome counts once anyway.
struct DeadLetterReplay {
    private static let pageSize = 100
    private static let deadlineMilliseconds = 10_000

    private let coordinator: Coordinator
    private let kafka: StreamConfiguration
    private let decoder: RecordDecoder
    private let author: Author
    /// One for each letter.
    private var results: [LetterReplayAnswer.Group] = []
    /// What the letters hold, with their indexes in `results`.
    private var payments: [(index: Int, payment: SubmittedTransaction, time: Int64)] = []
    private var reports: [(index: Int, reading: RecordReading)] = []

    init(_ coordinator: Coordinator, _ kafka: StreamConfiguration, author: Author) {
        self.coordinator = coordinator
        self.kafka = kafka
        // The route keeps the reply for an Idempotency-Key, so the steps go without it.
        self.author = Author(author.name)
        var decoder = RecordDecoder(
            sealer: coordinator.sealer, blindIndex: coordinator.blindIndex, sources: kafka.sources,
            intake: { coordinator.intake })
        decoder.clock = { coordinator.clock.now }
        self.decoder = decoder
    }

    mutating func run(after position: EntryPosition, topic: String?, isDryRun: Bool) async throws(BackendError)
        -> LetterReplayAnswer
    {
        if let topic, !kafka.incomingTopics.contains(topic) {
            throw .invalid([InvalidField(field: "topic", reason: "must be one that this node reads")])
        }
        let state = try await coordinator.control(.linearizable)
        let page = try await coordinator.kafka.deadLetters(after: position, limit: Self.pageSize)
        let letters = page.records.filter { topic == nil || $0.partition.topic == topic }
        results = letters.map { LetterReplayAnswer.Group(firstPosition: "\($0.position)") }
        for (index, letter) in letters.enumerated() { try await read(letter, at: index, state) }
        try await dropErasedPayments()
        if !isDryRun {
            try await submitPayments()
            try await submitReports()
            let done = zip(letters, results).filter { $1.status != .failed }.map { letter, _ in letter.position }
            if !done.isEmpty { _ = try await coordinator.change(DeadLetterRemoval(positions: done), by: author) }
        }
        var answer = LetterReplayAnswer()
        answer.add(results)
        answer.nextPosition = page.next.map { "\($0)" }
        return answer
    }

    private mutating func fail(_ index: Int, _ reason: String, _ detail: String) {
        results[index].status = .failed
        results[index].reason = reason
        results[index].detail = detail.bounded(toBytes: DeadLetter.maximumDetailBytes)
    }

    private mutating func fail(_ index: Int, _ fault: RecordFault) { fail(index, fault.code.rawValue, fault.detail) }

    // MARK: Reading

    private mutating func read(
        _ letter: DeadLetterView, at index: Int, _ state: ControlState
    ) async throws(BackendError) {
        guard case .raw(let content) = letter.content else {
            return fail(index, letter.letter.reason, "it contradicts a stored payment, and its record was not kept")
        }
        guard !content.isCut else {
            return fail(index, "cut", "the record was not kept whole; write it to its topic again")
        }
        guard kafka.incomingTopics.contains(letter.partition.topic) else {
            return fail(index, "unknown_topic", "this node does not read the topic \(letter.partition.topic)")
        }
        // A stored letter may lack its record's time.
        let timestamp = content.notes.map(\.timestampMilliseconds) ?? letter.createdAtMicroseconds / 1_000
        let record = KafkaReceivedRecord(
            offset: letter.letter.offset, timestampMilliseconds: timestamp, key: content.key, value: content.value,
            headers: content.headers.map { KafkaHeader(name: $0.name, value: $0.value) })
        let partition = KafkaPartition(topic: letter.partition.topic, number: letter.partition.number)
        let converter: RecordConverter
        do {
            converter = try await kafka.schemas.loadConverter(for: [record], of: partition.topic)
        } catch {
            throw .unavailable(reason: error.description, retryAfterSeconds: 5)
        }
        do {
            switch try decoder.reread(
                try converter.converted(record), of: partition,
                clusterID: state.streams[letter.partition]?.clusterID ?? "")
            {
            case .payment(let payment):
                let created = letter.createdAtMicroseconds
                let written = min(created, RecordDecoder.time(of: record, readAt: created) ?? created)
                let time = payment.mayBeUpdate ? min(written, payment.transaction.occurredAtMicroseconds) : written
                payments.append((index, payment, time))
            case .outcome(let report, let name, _): reports.append((index, .outcome(report, of: name)))
            case .label(let label, let name): reports.append((index, .label(label, of: name)))
            case .skipped: results[index].status = .skipped
            }
        } catch {
            fail(index, error)
        }
    }

    /// An erasure misses a letter in which a wrong mapping has found another customer, and a later change of the row. It
    /// may also have come while the letters waited for their schemas.
    private mutating func dropErasedPayments() async throws(BackendError) {
        let privacy = try await coordinator.control(.linearizable).privacy
        let deleted = DeletedPayments(privacy, since: .min, at: coordinator.clock.now)
        for (index, payment, time) in payments {
            let references = ReferenceKeys(of: payment.transaction, coordinator.blindIndex)
            if deleted.contains(paymentOf: userKey(of: payment), references: references, at: time) {
                results[index].status = .erased
            }
        }
        payments = payments.filter { results[$0.index].status != .erased }
    }

    private func userKey(of payment: SubmittedTransaction) -> UInt64 {
        coordinator.blindIndex.index(payment.transaction.customer(of: payment.id!), in: .user)
    }

    // MARK: Submitting

    private mutating func submitPayments() async throws(BackendError) {
        guard !payments.isEmpty else { return }
        var prepared = payments.map(\.payment)
        try await coordinator.prepare(&prepared, for: .live)
        let indexes = payments.map(\.index)
        if try await submit(prepared, at: indexes) { return }
        for (index, payment) in zip(indexes, prepared) {
            if try await submit([payment], at: [index]) { continue }
            fail(index, DeadLetter.idReused, "the ledger holds its id or reference with other content")
        }
    }

    /// False if one of them contradicts a stored payment, which refuses them all.
    private mutating func submit(_ payments: [SubmittedTransaction], at indexes: [Int]) async throws(BackendError)
        -> Bool
    {
        let submission = Submission(
            subject: author.name, idempotencyKey: nil, transactions: payments, wantsDecisions: false,
            deadlineMilliseconds: Self.deadlineMilliseconds)
        do {
            for (index, item) in zip(indexes, try await coordinator.submit(submission).items) {
                results[index].status = item.isErased ? .erased : item.isDuplicate ? .duplicate : .accepted
            }
            return true
        } catch {
            switch error {
            case .transactionIDReused, .referenceReused: return false
            default: throw error
            }
        }
    }

    private mutating func submitReports() async throws(BackendError) {
        let made = try await TopicReporter(coordinator: coordinator, author: author).apply(reports.map(\.reading))
        for (index, result) in zip(reports.map(\.index), made) {
            switch result {
            case .applied: results[index].status = .accepted
            case .repeated: results[index].status = .duplicate
            case .postponed(let fault), .refused(let fault): fail(index, fault)
            }
        }
    }
}

extension NodeBackend {
    func replayDeadLetters(after position: EntryPosition, topic: String?, isDryRun: Bool, author: Author)
        async throws(BackendError) -> LetterReplayAnswer
    {
        guard let kafka = configuration.kafka else {
            throw .notFound(what: "topic: this node is not configured for Kafka")
        }
        var replay = DeadLetterReplay(coordinator, kafka, author: author)
        return try await replay.run(after: position, topic: topic, isDryRun: isDryRun)
    }
}
