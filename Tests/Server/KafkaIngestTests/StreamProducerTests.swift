import API
import Basics
import Coordinator
import Kafka
import KafkaIngest
import Ledger
import Security
import Synchronization
import TestSupport
import Testing

/// The way to the log, written down.
private final class Log: Sendable {
    private let submissions = Mutex<[Submission]>([])

    var taken: [Submission] { submissions.withLock { $0 } }

    func take(_ submission: Submission) -> SubmissionReceipt {
        submissions.withLock { $0.append(submission) }
        let items = submission.transactions.map {
            SubmissionReceipt.Item(id: $0.id ?? id(77), isDuplicate: false, decision: nil)
        }
        return SubmissionReceipt(items: items, commitIndex: 42)
    }
}

@Suite(.timeLimit(.minutes(5))) struct `A stream's producer` {
    private let log = Log()

    private func producer(
        _ brokers: MockBrokers,
        folded: StreamProducer.Folded = .init(nextOffset: { _ in .max }, hasPayment: { _ in true }),
        _ configure: (inout StreamConfiguration) -> Void = { _ in }
    ) throws -> StreamProducer {
        let log = log
        return try StreamProducer(
            brokers.configuration(configure), sealer: sealer, blindIndex: blindIndex, direct: { log.take($0) },
            folded: folded,
            logger: quiet)
    }

    private func submission(
        _ transactions: [SubmittedTransaction], key: String? = nil, wantsDecisions: Bool = false,
        deadlineMilliseconds: Int = 180_000
    ) -> Submission {
        Submission(
            subject: "till", idempotencyKey: key, transactions: transactions, wantsDecisions: wantsDecisions,
            deadlineMilliseconds: deadlineMilliseconds)
    }

    private func error(_ body: () async throws(BackendError) -> SubmissionReceipt) async -> BackendError? {
        do throws(BackendError) {
            _ = try await body()
            return nil
        } catch {
            return error
        }
    }

    @Test func `answers with the ids under which the payments come to the ledger`() async throws {
        let brokers = try MockBrokers(3)
        try brokers.createTopic("payments", partitions: 3)
        let producer = try producer(brokers)
        let receipt = try await producer.submit(submission((0..<200).map { payment($0, id: $0 == 7 ? id(7) : nil) }))
        #expect(receipt.commitIndex == 0 && receipt.items.count == 200)
        #expect(receipt.items[7].id == id(7) && receipt.items.allSatisfy { !$0.isDuplicate })
        let one = try await producer.submit(submission([payment(200)]))
        let ledger = LedgerOfOffsets()
        let worker = try brokers.makeWorker(ledger)
        try await eventually { ledger.count == 201 }
        let partitions = (0..<3).map { KafkaPartition(topic: "payments", number: $0) }
        let arrived = partitions.flatMap { ledger.ids($0) }
        #expect(Set(arrived) == Set(receipt.items.map(\.id) + one.items.map(\.id)))
        // A user's payments stay in order.
        let order = Dictionary(uniqueKeysWithValues: receipt.items.enumerated().map { ($1.id, $0) })
        for (_, ofUser) in Dictionary(grouping: ledger.batches.flatMap(\.records), by: \.userKey) {
            let places = ofUser.compactMap { order[$0.id] }
            #expect(places == places.sorted())
        }
        #expect(log.taken.isEmpty)
        #expect(producer.report.acknowledged == 2 && producer.report.available)
        await worker.stop()
        await producer.close(flushMilliseconds: 1_000)
    }

    @Test func `answers only when the ledger has read the payment`() async throws {
        let brokers = try MockBrokers()
        try brokers.createTopic("payments")
        let next = Monitor<Int64>(0)
        let looks = Monitor(0)
        let folded = StreamProducer.Folded(
            nextOffset: { _ in
                looks.withLock { $0 += 1 }
                return next.withLock { $0 }
            }, hasPayment: { _ in next.withLock { $0 > 0 } })
        let producer = try producer(brokers, folded: folded) { $0.patienceMilliseconds = 60_000 }
        let request = Task {
            _ = try await producer.submit(submission([payment(1)], deadlineMilliseconds: 120_000))
            return next.withLock { $0 }
        }
        try await eventually { producer.counts.records == 1 }
        try await eventually("the request has looked in vain, and again") { looks.withLock { $0 >= 3 } }
        next.withLock { $0 = 1 }
        #expect(try await request.value == 1)
        #expect(log.taken.isEmpty)
        await producer.close(flushMilliseconds: 1_000)
    }

    /// A reader that has stopped, and the offset of an earlier topic.
    @Test(arguments: [0, Int64.max]) func `writes to the log what is not read`(next: Int64) async throws {
        let brokers = try MockBrokers()
        try brokers.createTopic("payments")
        let folded = StreamProducer.Folded(nextOffset: { _ in next }, hasPayment: { $0 == id(7) })
        let producer = try producer(brokers, folded: folded) { $0.patienceMilliseconds = 200 }
        let receipt = try await producer.submit(submission([payment(7, id: id(7)), payment(8)]))
        #expect(log.taken.flatMap(\.transactions).map(\.id) == [receipt.items[1].id])
        #expect(producer.counts.unread == 1)
        await producer.close(flushMilliseconds: 1_000)
    }

    @Test func `waits in vain only once, until the reader has caught up`() async throws {
        let next = Monitor<Int64>(0)
        let waits = ReaderWaits { _ in next.withLock { $0 } }
        let partition = KafkaPartition(topic: "payments", number: 0)
        await waits.wait(for: 5, of: partition, until: .now)
        try await finishes("the second wait") { await waits.wait(for: 6, of: partition, until: .now + .seconds(3_600)) }
        next.withLock { $0 = 6 }
        let soon = ContinuousClock.now + .milliseconds(50)
        await waits.wait(for: 7, of: partition, until: soon)
        #expect(ContinuousClock.now >= soon)
    }

    @Test func `fills its requests with the payments of many customers`() async throws {
        let brokers = try MockBrokers(3)
        try brokers.createTopic("payments", partitions: 12)
        let producer = try producer(brokers) {
            // The longest that is allowed, so that the clients of a round meet on a busy machine too.
            $0.routing.lingerMilliseconds = 1_000
            $0.patienceMilliseconds = 60_000
        }
        // Until the producer has learnt the partitions, each record goes to that of its key.
        try await eventually("a round with at most two requests") {
            let before = producer.counts
            try await withThrowingDiscardingTaskGroup { group in
                // One node's third of 64 connections.
                for client in 0..<21 { group.addTask { _ = try await producer.submit(submission([payment(client)])) } }
            }
            try #require(producer.counts.records == before.records + 21)
            return (1...2).contains(producer.counts.requests - before.requests)
        }
        await producer.close(flushMilliseconds: 1_000)
    }

    @Test func `reports while records are acknowledged`() async throws {
        let brokers = try MockBrokers()
        try brokers.createTopic("payments")
        let producer = try producer(brokers)
        let isOver = Monitor(false)
        let reader = DedicatedThread(name: "reports") { while !isOver.withLock({ $0 }) { _ = producer.report } }
        defer {
            isOver.withLock { $0 = true }
            reader.join()
        }
        for number in 0..<100 { _ = try await producer.submit(submission([payment(number)])) }
        #expect(producer.report.acknowledged == 100)
        await producer.close(flushMilliseconds: 1_000)
    }

    @Test func `leaves to the log what only the ledger can answer`() async throws {
        let brokers = try MockBrokers()
        try brokers.createTopic("payments")
        let producer = try producer(brokers)
        #expect(try await producer.submit(submission([payment(1)], key: "k")).commitIndex == 42)
        #expect(try await producer.submit(submission([payment(1)], wantsDecisions: true)).commitIndex == 42)
        #expect(log.taken.count == 2 && producer.report.rerouted == 0)
        await producer.close(flushMilliseconds: 1_000)
    }

    @Test func `refuses at once when the brokers are away, and goes on by itself when they are back`() async throws {
        let brokers = try MockBrokers()
        try brokers.createTopic("payments")
        // First, because a partition that the producer learns about later gets a chance of its own.
        try brokers.goDown()
        let producer = try producer(brokers) { $0.patienceMilliseconds = 300 }
        let first = await error { () async throws(BackendError) in
            try await producer.submit(submission([payment(1)], deadlineMilliseconds: 600))
        }
        #expect(first == .deadlineExceeded)
        guard
            case .unavailable(_, let seconds)? = await error({ () async throws(BackendError) in
                try await producer.submit(submission([payment(2)]))
            })
        else {
            Issue.record("it was not refused")
            return
        }
        #expect(seconds > 0)
        #expect(!producer.report.available && producer.report.refused == 2 && producer.report.bufferedRecords == 1)
        try brokers.comeUp()
        // What was buffered is acknowledged, and shows that they are back.
        try await eventually { producer.report.available && producer.report.bufferedRecords == 0 }
        _ = try await producer.submit(submission([payment(3)]))
        #expect(log.taken.isEmpty)
        await producer.close(flushMilliseconds: 1_000)
    }

    @Test func `goes to the log when it is told so, with ids that make the second copy a repetition`() async throws {
        let brokers = try MockBrokers()
        try brokers.createTopic("payments")
        try brokers.goDown()
        let producer = try producer(brokers) {
            $0.patienceMilliseconds = 300
            $0.whenUnavailable = .log
        }
        let receipt = try await producer.submit(submission([payment(1), payment(2)]))
        #expect(receipt.commitIndex == 42 && log.taken.count == 1)
        let named = try #require(log.taken.first)
        #expect(named.transactions.map(\.id) == receipt.items.map(\.id))
        #expect(named.transactions.map(\.transaction) == [payment(1).transaction, payment(2).transaction])
        _ = try await producer.submit(submission([payment(3)]))
        #expect(log.taken.count == 2 && producer.report.rerouted == 2)
        try brokers.comeUp()
        let ledger = LedgerOfOffsets()
        let worker = try brokers.makeWorker(ledger)
        try await eventually { ledger.count == 2 }
        #expect(ledger.ids(KafkaPartition(topic: "payments", number: 0)) == receipt.items.map(\.id))
        await worker.stop()
        await producer.close(flushMilliseconds: 1_000)
    }

    @Test func `takes all payments while one partition has no leader`() async throws {
        let brokers = try MockBrokers()
        try brokers.createTopic("payments", partitions: 3)
        try brokers.setLeader(of: KafkaPartition(topic: "payments", number: 1), to: nil)
        let producer = try producer(brokers) { $0.patienceMilliseconds = 1_000 }
        _ = try? await producer.submit(submission((0..<50).map { payment($0) }, deadlineMilliseconds: 3_000))
        #expect(try await producer.submit(submission((0..<50).map { payment($0) })).commitIndex == 0)
        #expect(producer.report.available)
        await producer.close(flushMilliseconds: 0)
    }

    @Test func `survives a fatal error of the library`() async throws {
        let brokers = try MockBrokers()
        try brokers.createTopic("payments")
        let producer = try producer(brokers)
        _ = try await producer.submit(submission([payment(0)]))
        try brokers.setRoundTrip(milliseconds: 300)
        async let under = producer.submit(submission((1..<50).map { payment($0) }))
        try await eventually { producer.report.bufferedRecords == 49 }
        producer.provokeFatalError()
        let items = try await under.items
        try brokers.setRoundTrip(milliseconds: 0)
        let ledger = LedgerOfOffsets()
        let worker = try brokers.makeWorker(ledger)
        try await eventually { ledger.count == 50 }
        #expect(Set(ledger.ids(KafkaPartition(topic: "payments", number: 0))).isSuperset(of: items.map(\.id)))
        // The old client may get its answers before the new one is made.
        try await eventually { producer.report.replacements == 1 }
        await worker.stop()
        await producer.close(flushMilliseconds: 1_000)
    }

    @Test func `takes nothing after its end`() async throws {
        let brokers = try MockBrokers()
        try brokers.createTopic("payments")
        let producer = try producer(brokers)
        await producer.close(flushMilliseconds: 1_000)
        let refusal = await error { () async throws(BackendError) in
            try await producer.submit(submission([payment(0)]))
        }
        guard case .unavailable? = refusal else {
            Issue.record("it was taken")
            return
        }
    }
}
