import API
import Basics
import DequeModule
import Kafka
import Ledger
import Synchronization

/// The way of records from the consumer into the merge.
extension ReadingSession {
    /// A record that takes longer to arrive shows that reading was interrupted.
    private static let liveMicroseconds: Int64 = 1_000_000

    func receive(_ batch: KafkaBatch) {
        guard let lane = laneOfPartition[batch.partition], feeds[lane].assignment == batch.assignment else { return }
        feeds[lane].batch = batch
        feeds[lane].isRequested = false
        // After an outage one partition delivers first, and the others still seem to be at their ends.
        guard merge.lanes[lane].position >= merge.lanes[lane].end, let first = batch.records.first else { return }
        let now = worker.decoder.clock()
        let isLate = now - Self.writtenTime(of: first, readAt: now) > Self.liveMicroseconds
        if isLate, survey.hasNoEnd || .now - survey.endedAt > .seconds(1) { needsSurvey = true }
    }

    func requestRecords() {
        let wanted = feeds.indices.filter { lane in
            !feeds[lane].isRequested && feeds[lane].batch == nil
                && merge.lanes[lane].hasRoom(records: recordShare, bytes: byteShare)
        }
        for lane in wanted { feeds[lane].isRequested = true }
        consumer.requestMore(of: wanted.map { merge.lanes[$0].partition })
    }

    func decodeBatches() async {
        for lane in feeds.indices {
            guard let batch = feeds[lane].batch else { continue }
            let position = merge.lanes[lane].position
            let new = batch.records.drop { $0.offset < position }
            var readings = read(new, lane, worker.decoder)
            if readings.contains(where: {
                if case .fault(let fault) = $0 { fault.code == .invalidFields } else { false }
            }) {
                // This node's placeholders and version may be old. After a linearizable read they are not.
                guard (try? await worker.sink.nextOffsets()) != nil else { return }
                readings = read(new, lane, uncountedDecoder)
            }
            feeds[lane].batch = nil
            do {
                try resumeWaits(among: batch.records[..<new.startIndex], before: batch.nextOffset, lane)
                skipDeleted(among: &readings, of: batch.partition.topic)
                append(new, readings, of: batch, lane)
            } catch {
                stop(lane, StreamAlarm.Kind(error.kind), error.message)
            }
        }
    }

    private var uncountedDecoder: RecordDecoder {
        var decoder = worker.decoder
        decoder.watch = nil
        return decoder
    }

    private func read(_ records: ArraySlice<KafkaReceivedRecord>, _ lane: Int, _ decoder: RecordDecoder)
        -> [RecordReading]
    {
        let partition = merge.lanes[lane].partition
        let clusterID = merge.lanes[lane].stored.clusterID
        return records.map { decoder.read($0, of: partition, clusterID: clusterID) }
    }

    private func skipDeleted(among readings: inout [RecordReading], of topic: String) {
        guard worker.configuration.sources.contains(where: { $0.name == topic }) else { return }
        var earliest = Int64.max
        for case .payment(let payment) in readings { earliest = min(earliest, payment.record.occurredAtMicroseconds) }
        let deleted = worker.sink.deletedPayments(since: earliest)
        for case (let index, .payment(let payment)) in readings.enumerated() {
            let record = payment.record
            let time = record.occurredAtMicroseconds
            if deleted.contains(paymentOf: record.userKey, references: record.references, at: time) {
                readings[index] = .skipped(.filter)
            }
        }
    }

    private func append(
        _ records: ArraySlice<KafkaReceivedRecord>, _ readings: [RecordReading], of batch: KafkaBatch, _ lane: Int
    ) {
        let now = worker.decoder.clock()
        var skipped: [RecordSkip: Int] = [:]
        var items = zip(records, readings).map { record, reading in
            let content: MergeItem.Content
            switch reading {
            case .payment(let payment): content = .payment(payment)
            case .outcome, .label:
                content = .report(TopicReport(reading, record: record, proposal: worker.sink.proposal(of: reading)))
            case .fault(let fault): content = .letter(worker.decoder.deadLetter(record, of: batch.partition, fault))
            case .skipped(let reason):
                skipped[reason, default: 0] += 1
                content = .nothing
            }
            return MergeItem(
                content, offset: record.offset, mark: record.mark,
                writtenMicroseconds: Self.writtenTime(of: record, readAt: now))
        }
        for index in items.indices { firstRecords.place(&items[index]) }
        if batch.nextOffset > items.last.map({ $0.offset + 1 }) ?? merge.lanes[lane].position {
            items.append(MergeItem(.nothing, offset: batch.nextOffset - 1, writtenMicroseconds: now))
        }
        merge.lanes[lane].append(items, end: batch.endOffset)
        if !skipped.isEmpty { worker.state.withLock { $0.skipped.merge(skipped, uniquingKeysWith: +) } }
    }

    /// Picks the records that wait from among those that the ledger has passed.
    private func resumeWaits(
        among records: ArraySlice<KafkaReceivedRecord>, before nextOffset: Int64, _ lane: Int
    ) throws(KafkaError) {
        let stored = merge.lanes[lane].stored
        for record in records { try stored.lastRecord?.compare(with: record, of: merge.lanes[lane].partition) }
        var waits = Set(feeds[lane].unreadWaits.prefix { $0 < nextOffset })
        guard !waits.isEmpty else { return }
        feeds[lane].unreadWaits.removeFirst(waits.count)
        waits.formIntersection(stored.waiting)
        let found = records.filter { waits.remove($0.offset) != nil }
        for (record, reading) in zip(found, read(found[...], lane, uncountedDecoder)) {
            switch reading {
            case .outcome, .label:
                let item = MergeItem(
                    .report(TopicReport(reading, record: record)), offset: record.offset,
                    writtenMicroseconds: Self.writtenTime(of: record, readAt: worker.decoder.clock()))
                reports.add([(lane, item)], nowMilliseconds: monotonicMilliseconds())
            case .fault(let fault): endWait(of: record, in: lane, fault)
            case .payment, .skipped:
                let detail = "it waited for its payment, but by the present kafka.topics it is no outcome or label"
                endWait(of: record, in: lane, RecordFault(.invalidFields, detail))
            }
        }
        // Compaction has replaced these by later records.
        for offset in waits { merge.lanes[lane].endWait(at: offset, letter: nil) }
    }

    private static func writtenTime(of record: KafkaReceivedRecord, readAt now: Int64) -> Int64 {
        min(now, RecordDecoder.time(of: record, readAt: now) ?? now)
    }
}
