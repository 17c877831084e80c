import API
import Basics
import DequeModule
import Kafka
import Ledger
import Synchronization

/// The leader's reading with one consumer. It ends with the leadership, and when the set of partitions changes.
///
/// One task owns all of it and handles one event after another. Batches go to the ledger in their order. Every answer but
/// "committed" has the same remedy: wait for the batches under way, read the ledger's offsets, and make the next batches
/// from there. That covers lost answers, a second reader and an operator's reset alike.
final class ReadingSession {
    enum Event {
        case consumer(KafkaConsumer.Event)
        case answered(ticket: UInt64, BatchOutcome)
        case applied(Result<[TopicReportResult], any Error>)
        case timer
    }

    /// What the session knows of a partition beside its `MergeLane`.
    struct Feed {
        /// Nil unless the consumer reads it.
        var assignment: UInt64?
        /// Not decoded yet.
        var batch: KafkaBatch?
        var isRequested = true
        /// The records that waited when the lane was opened, and have not been read again.
        var unreadWaits: ArraySlice<Int64> = []
        /// Only a later survey may open it.
        var closedAt: ContinuousClock.Instant?
        /// When all its records had last been read.
        var atEndMicroseconds = Int64.min
        /// Why `batch` can't be decoded.
        var alarm: StreamAlarm?
    }

    struct Flight {
        let ticket: UInt64
        let batch: TimeMerge.Batch
        var outcome: BatchOutcome?
    }

    /// Live records gather for this long, so that they share an entry.
    private static let lingerMilliseconds: Int64 = 5
    private static let tickMilliseconds: Int64 = 100
    /// After some 30 s of refusals all is read again: what is held may be sealed with a key that has been retired.
    private static let failureLimit = 22
    /// The merge sees so far behind records with a wrong time, if a lane may hold four times as many.
    private static let lookAhead = 32

    let worker: StreamWorker
    let consumer: KafkaConsumer
    let laneOfPartition: [KafkaPartition: Int]
    /// What each lane may hold.
    let recordShare: Int
    let byteShare: Int
    var merge: TimeMerge
    var firstRecords = FirstRecords()
    var feeds: [Feed]
    var reports: WaitingReports
    var survey: TopicSurvey
    /// Nothing is submitted before the ledger's offsets have been read.
    var needsOffsets = true
    /// Nothing is submitted before the ends of all partitions have been asked for.
    var needsSurvey = false
    private(set) var flights: Deque<Flight> = []
    /// Made, and submitted once no other is under way.
    private var heldBatch: TimeMerge.Batch?
    /// A batch under way was not taken, so only the ledger's offsets show what became of the later ones.
    private var isChainBroken = false
    private var lastTicket: UInt64 = 0
    private var batchRecords: Int
    private var failures = 0
    private(set) var isLedgerAway = false
    private var restUntilMilliseconds = Int64.min
    private var timerMilliseconds = Int64.min
    private var wasPaused = false
    private let events: AsyncStream<Event>
    private let mailbox: AsyncStream<Event>.Continuation

    init(_ worker: StreamWorker, _ survey: TopicSurvey) throws(KafkaError) {
        let configuration = worker.configuration
        let partitions = survey.ends.keys.sorted()
        self.worker = worker
        self.survey = survey
        laneOfPartition = Dictionary(uniqueKeysWithValues: zip(partitions, 0...))
        recordShare = max(1, configuration.heldRecords / partitions.count)
        byteShare = max(1, configuration.heldBytes / partitions.count)
        let lookAhead = min(Self.lookAhead, recordShare / 4)
        merge = TimeMerge(
            partitions.map {
                MergeLane($0, holdsPayments: configuration.hasPayments(in: $0.topic), lookAhead: lookAhead)
            },
            timeoutMilliseconds: configuration.timeouts.orderMilliseconds)
        feeds = Array(repeating: Feed(), count: partitions.count)
        reports = WaitingReports(
            timeoutMilliseconds: configuration.timeouts.paymentMilliseconds, recordLimit: configuration.heldRecords,
            byteLimit: configuration.heldBytes)
        batchRecords = configuration.batchRecords
        (events, mailbox) = AsyncStream.makeStream()
        var settings = configuration.consumer
        settings.batchRecordLimit = min(batchRecords, recordShare)
        settings.batchByteLimit = min(settings.batchByteLimit, byteShare)
        settings.fetchAheadKilobytes = max(64, byteShare >> 10)
        consumer = try KafkaConsumer(settings, logger: worker.logger) { [mailbox] in mailbox.yield(.consumer($0)) }
    }

    /// Throws if the consumer has failed. The caller closes it in any case.
    func run() async throws(KafkaError) {
        mailbox.yield(.timer)
        for await event in events {
            switch event {
            case .consumer(.batches(let batches)): for batch in batches { receive(batch) }
            case .consumer(.stopped(let partition, let assignment, let error)): stopped(partition, assignment, error)
            case .consumer(.ended(let error?)): throw error
            case .consumer(.ended(nil)): return
            case .answered(let ticket, let outcome): answered(ticket, outcome)
            case .applied(let results): applied(results)
            case .timer: break
            }
            guard worker.sink.isLeading, await advance() else { return }
            publish()
            setTimer()
        }
    }

    /// Does all that is possible now. False if the session must end.
    private func advance() async -> Bool {
        let isPaused = worker.isPaused
        if wasPaused, !isPaused {
            needsSurvey = true
            merge.restartTimers()
        }
        wasPaused = isPaused
        if !isPaused { await decodeBatches() }
        if exchange(&needsSurvey, with: false) { await worker.surveyTopics() }
        guard adoptSurvey(), failures < Self.failureLimit else { return false }
        if needsOffsets, flights.isEmpty, monotonicMilliseconds() >= restUntilMilliseconds { await readOffsets() }
        guard !isPaused else { return true }
        applyReports()
        submitBatches()
        requestRecords()
        return true
    }

    private func setTimer() {
        let now = monotonicMilliseconds()
        let due = min(now + Self.tickMilliseconds, restUntilMilliseconds > now ? restUntilMilliseconds : .max)
        guard timerMilliseconds <= now || due < timerMilliseconds else { return }
        timerMilliseconds = due
        Task { [mailbox] in
            // The next timer is set only once this one is due, by this very clock.
            repeat {
                try await Task.sleep(for: .milliseconds(max(1, due - monotonicMilliseconds())))
            } while monotonicMilliseconds() < due
            mailbox.yield(.timer)
        }
    }

    // MARK: Batches

    private func submitBatches() {
        while !needsOffsets, flights.count < worker.configuration.batchesUnderWay {
            guard let batch = heldBatch.take() ?? makeBatch() else { return }
            guard flights.last.map({ mayFollow(batch, $0.batch) }) ?? true else {
                heldBatch = batch
                return
            }
            lastTicket += 1
            flights.append(Flight(ticket: lastTicket, batch: batch))
            worker.sink.submit(batch.group) { [mailbox, lastTicket] in mailbox.yield(.answered(ticket: lastTicket, $0))
            }
        }
    }

    private func makeBatch() -> TimeMerge.Batch? {
        let now = monotonicMilliseconds()
        let isDue = flights.isEmpty && now >= restUntilMilliseconds
        guard isDue || failures == 0 && merge.unsentCount >= batchRecords else { return nil }
        var limits = TimeMerge.Limits(records: batchRecords)
        limits.takesReports = reports.hasRoom
        // While the leader's PostgreSQL is away, each batch would wait for a look-up in vain.
        limits.carriesReports = !reports.isFailing && batchRecords > 1
        limits.untriedReportTime = (flights.map(\.batch.firstReportTime) + [reports.untriedTime]).compactMap(\.self)
            .min()
        guard let batch = merge.nextBatch(limits, nowMilliseconds: now) else { return nil }
        if merge.unsentCount == 0 { restUntilMilliseconds = now + Self.lingerMilliseconds }
        return batch
    }

    /// Whether the ledger would refuse the batch unless it has taken the previous one. It takes any first stretch of a
    /// partition that it does not know.
    private func mayFollow(_ batch: TimeMerge.Batch, _ previous: TimeMerge.Batch) -> Bool {
        zip(previous.lanes, previous.group.origins).contains { lane, origin in
            merge.lanes[lane].isKnown && origin.range.nextOffset > origin.range.expectedOffset
                && batch.lanes.contains(lane)
        } && previous.lanes.allSatisfy { merge.lanes[$0].isKnown }
    }

    private func answered(_ ticket: UInt64, _ outcome: BatchOutcome) {
        guard let index = flights.firstIndex(where: { $0.ticket == ticket }) else { return }
        flights[index].outcome = outcome
        while let outcome = flights.first?.outcome {
            let batch = flights.removeFirst().batch
            if !isChainBroken { conclude(batch, outcome) }
            count(batch, outcome)
        }
    }

    private func conclude(_ batch: TimeMerge.Batch, _ outcome: BatchOutcome) {
        isLedgerAway = false
        switch outcome {
        case .committed(let receipt):
            let settled = receipt.settledReports
            failures = 0
            batchRecords = min(2 * batchRecords, worker.configuration.batchRecords)
            let taken = zip(batch.lanes, batch.group.ranges(settling: settled)).flatMap { lane, range in
                merge.lanes[lane].commit(range).map { (lane: lane, item: $0) }
            }
            worker.state.withLock { $0.appliedReports += settled.count }
            return reports.add(taken, nowMilliseconds: monotonicMilliseconds())
        case .conflict:
            failures = min(failures, 3)
            backOff(atLeast: 0)
        case .unavailable(_, let milliseconds):
            isLedgerAway = true
            backOff(atLeast: milliseconds)
        case .tooManyPartitions(let limit):
            for lane in batch.lanes where !merge.lanes[lane].isKnown {
                stop(lane, .tooManyPartitions, "the ledger keeps the offsets of \(limit) partitions already")
            }
        case .invalid(let reason):
            // The size of an entry shows only at the leader, which adds the reasons of the decisions.
            let count = batch.group.records.count + batch.group.deadLetterCount + batch.group.reports.count
            batchRecords = max(1, count / 2)
            for (lane, origin) in zip(batch.lanes, batch.group.origins)
            where count <= 1 && origin.offsets.count + origin.deadLetters.count == count {
                stop(lane, .refused, "offsets \(origin.range.firstOffset) to \(origin.range.lastOffset): \(reason)")
            }
        }
        isChainBroken = true
        needsOffsets = true
    }

    private func backOff(atLeast milliseconds: Int) {
        let pause = failures == 0 ? 0 : min(2_000, 10 << min(failures, 10))
        restUntilMilliseconds = monotonicMilliseconds() + Int64(max(pause, milliseconds))
        failures += 1
    }

    private func readOffsets() async {
        do {
            let offsets = try await worker.sink.nextOffsets()
            heldBatch = nil
            isChainBroken = false
            continueLanes(at: offsets)
            needsOffsets = false
            if merge.unsentCount == 0 { isLedgerAway = false }
            worker.state.withLock { $0.trouble = nil }
        } catch {
            worker.state.withLock { $0.trouble = "\(error)" }
            isLedgerAway = true
            backOff(atLeast: 50)
        }
    }

    // MARK: Outcomes and labels

    private func applyReports() {
        let due = reports.beginAttempt(
            nowMilliseconds: monotonicMilliseconds(),
            paymentsStoredThrough: merge.paymentsStoredThrough(nowMicroseconds: worker.decoder.clock()))
        guard let due else { return }
        Task { [mailbox, worker] in
            do {
                mailbox.yield(.applied(.success(try await worker.sink.apply(due))))
            } catch {
                mailbox.yield(.applied(.failure(error)))
            }
        }
    }

    private func applied(_ results: Result<[TopicReportResult], any Error>) {
        switch results {
        case .success(let results):
            let endings = reports.finishAttempt(results, nowMilliseconds: monotonicMilliseconds())
            for ending in endings {
                if let fault = ending.fault {
                    endWait(of: ending.report.record, in: ending.lane, fault)
                } else {
                    merge.lanes[ending.lane].endWait(
                        at: ending.report.record.offset, ending.isRepeated ? .repeated : .stored)
                }
            }
            worker.warn(nil, about: .reports)
            worker.state.withLock { $0.appliedReports += endings.count { $0.fault == nil } }
        case .failure(let error):
            reports.failAttempt(nowMilliseconds: monotonicMilliseconds())
            worker.warn("outcomes and labels can't be stored at the moment: \(error)", about: .reports)
        }
    }

    func endWait(of record: KafkaReceivedRecord, in lane: Int, _ fault: RecordFault) {
        let partition = merge.lanes[lane].partition
        guard let letter = letter(of: record, in: partition, fault) else {
            return merge.lanes[lane].endWait(at: record.offset, .erased)
        }
        merge.lanes[lane].endWait(at: record.offset, .deadLetter, letter: letter)
    }
}
