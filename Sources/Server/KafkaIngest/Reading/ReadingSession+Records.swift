import API
import Basics
import DequeModule
import Kafka
import Ledger
import Logging
import Synchronization

/// The way of records from the consumer into the merge.
extension ReadingSession {
    /// A record that takes longer to arrive shows that reading was interrupted.
    private static let liveMicroseconds: Int64 = 1_000_000
    /// A request has its answer by then. Until then its envelope is never left out, whatever the clocks say.
    private static let postedMicroseconds: Int64 = 600_000_000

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
            guard var batch = feeds[lane].batch, let converter = converter(for: batch, lane) else { continue }
            let faults = converter.convert(&batch.records)
            let position = merge.lanes[lane].position
            let new = batch.records.drop { $0.offset < position }
            var readings = read(new, faults, lane, worker.decoder)
            if readings.contains(where: {
                if case .fault(let fault) = $0 { fault.code == .invalidFields } else { false }
            }) {
                // This node's placeholders and version may be old. After a linearizable read they are not.
                guard (try? await worker.sink.nextOffsets()) != nil else { return }
                readings = read(new, faults, lane, uncountedDecoder)
            }
            feeds[lane].batch = nil
            do {
                try resumeWaits(among: batch.records[..<new.startIndex], faults, before: batch.nextOffset, lane)
                append(new, readings, of: batch, lane)
            } catch {
                stop(lane, StreamAlarm.Kind(error.kind), error.message)
            }
        }
    }

    /// Nil while a schema of the batch is missing. The batch is kept, and the merge knows that there is more to come.
    private func converter(for batch: KafkaBatch, _ lane: Int) -> RecordConverter? {
        switch worker.configuration.schemas.converter(for: batch.records, of: batch.partition.topic) {
        case .ready(let converter):
            feeds[lane].alarm = nil
            return converter
        case .unavailable(let reason) where feeds[lane].alarm?.message != reason:
            var alarm = StreamAlarm(.schemaRegistry, reason, sinceMicroseconds: wallClockMicroseconds())
            if let earlier = feeds[lane].alarm {
                alarm.since = earlier.since
            } else {
                worker.state.withLock { $0.counters.alarms += 1 }
                worker.logger.error(
                    "a partition stopped", metadata: ["partition": "\(batch.partition)", "alarm": "\(alarm)"])
            }
            feeds[lane].alarm = alarm
            // As with any partition that has stopped, the others don't wait.
            merge.lanes[lane].awaitedSinceMilliseconds = .min
        case .unavailable, .loading: break
        }
        merge.lanes[lane].surveyedEnd = max(merge.lanes[lane].surveyedEnd, batch.endOffset)
        return nil
    }

    private var uncountedDecoder: RecordDecoder {
        var decoder = worker.decoder
        decoder.watch = nil
        return decoder
    }

    /// - Parameter faults: of the records that could not be converted, by their offsets.
    private func read(
        _ records: ArraySlice<KafkaReceivedRecord>, _ faults: [Int64: RecordFault], _ lane: Int,
        _ decoder: RecordDecoder
    ) -> [RecordReading] {
        var decoder = decoder
        decoder.shard = worker.shard()
        let partition = merge.lanes[lane].partition
        let clusterID = merge.lanes[lane].stored.clusterID
        return records.map { record in
            faults[record.offset].map(RecordReading.fault) ?? decoder.read(record, of: partition, clusterID: clusterID)
        }
    }

    /// Nil if the record is that of a customer who has been erased since it was written.
    func letter(of record: KafkaReceivedRecord, in partition: KafkaPartition, _ fault: RecordFault) -> DeadLetter? {
        let decoder = worker.decoder
        let letter = decoder.deadLetter(record, of: partition, fault)
        let written = Self.writtenTime(of: record, readAt: decoder.clock())
        if decoder.isErased(letter, of: partition, writtenAt: written, by: worker.sink.deletedPayments(since: written))
        {
            return nil
        }
        return fault.code == .unknownTransaction
            ? decoder.deadLetter(withExcerptOf: record, of: partition, fault) : letter
    }

    /// A payment is left out if retention has passed this time. A client may post an expired payment and get its receipt,
    /// so for an envelope it is the time of the post.
    private static func expiringTime(of payment: DecodedRecord, _ record: KafkaReceivedRecord, now: Int64) -> Int64 {
        guard record.isEnvelope else { return payment.record.occurredAtMicroseconds }
        let written = writtenTime(of: record, readAt: now)
        return now - written < postedMicroseconds ? .max : written
    }

    private func append(
        _ records: ArraySlice<KafkaReceivedRecord>, _ readings: [RecordReading], of batch: KafkaBatch, _ lane: Int
    ) {
        let now = worker.decoder.clock()
        var earliest = Int64.max
        var foreign = 0
        for case (let record, .payment(let payment)) in zip(records, readings) {
            earliest = min(earliest, Self.expiringTime(of: payment, record, now: now))
            if payment.isForeign { foreign += 1 }
        }
        let deleted = worker.sink.deletedPayments(since: earliest)
        var items = zip(records, readings).map { record, reading in
            let time = RecordDecoder.time(of: record, readAt: now) ?? now
            var item = MergeItem(
                content(of: record, reading, in: batch.partition, deleted, now: now), offset: record.offset,
                mark: record.mark, writtenMicroseconds: min(now, time), isLive: abs(now - time) <= Self.liveMicroseconds
            )
            item.unreadSinceMicroseconds = max(item.writtenMicroseconds, feeds[lane].atEndMicroseconds)
            firstRecords.place(&item)
            return item
        }
        if batch.nextOffset > items.last.map({ $0.offset + 1 }) ?? merge.lanes[lane].position {
            items.append(MergeItem(.nothing(.gap), offset: batch.nextOffset - 1, writtenMicroseconds: now))
        }
        merge.lanes[lane].append(items, end: batch.endOffset)
        guard foreign > 0 else { return }
        worker.state.withLock {
            $0.topics[batch.partition.topic]?.add(foreignPayments: foreign, nowMilliseconds: monotonicMilliseconds())
        }
    }

    private func content(
        of record: KafkaReceivedRecord, _ reading: RecordReading, in partition: KafkaPartition,
        _ deleted: DeletedPayments, now: Int64
    ) -> MergeItem.Content {
        switch reading {
        case .payment(let payment):
            let isDeleted = deleted.hasExpired(
                paymentOf: payment.record.userKey, at: Self.expiringTime(of: payment, record, now: now))
            return isDeleted ? .nothing(.erased) : .payment(payment)
        case .outcome, .label:
            return .report(TopicReport(reading, record: record, proposal: worker.sink.proposal(of: reading)))
        case .fault(let fault): return letter(of: record, in: partition, fault).map { .letter($0) } ?? .nothing(.erased)
        case .skipped(let reason): return .nothing(RecordFate(reason))
        }
    }

    /// Picks the records that wait from among those that the ledger has passed.
    private func resumeWaits(
        among records: ArraySlice<KafkaReceivedRecord>, _ faults: [Int64: RecordFault], before nextOffset: Int64,
        _ lane: Int
    ) throws(KafkaError) {
        let stored = merge.lanes[lane].stored
        for record in records { try stored.lastRecord?.compare(with: record, of: merge.lanes[lane].partition) }
        var waits = Set(feeds[lane].unreadWaits.prefix { $0 < nextOffset })
        guard !waits.isEmpty else { return }
        feeds[lane].unreadWaits.removeFirst(waits.count)
        waits.formIntersection(stored.waiting)
        let found = records.filter { waits.remove($0.offset) != nil }
        for (record, reading) in zip(found, read(found[...], faults, lane, uncountedDecoder)) {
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
        for offset in waits { merge.lanes[lane].endWait(at: offset, .gap) }
    }

    private static func writtenTime(of record: KafkaReceivedRecord, readAt now: Int64) -> Int64 {
        min(now, RecordDecoder.time(of: record, readAt: now) ?? now)
    }
}
