import Basics
import CRdkafka
import Logging
import Synchronization

/// The work of a consumer's thread. All of it runs on that thread, also the library's callbacks, because they run
/// during its polls.
final class ConsumerLoop: @unchecked Sendable {
    private let configuration: KafkaConsumerConfiguration
    private let mailbox: ConsumerMailbox
    private let deliver: @Sendable (KafkaConsumer.Event) -> Void
    /// Those of the connection before the client was made.
    private let renewals: Int
    private let handle: KafkaHandle
    private var partitions: [KafkaPartition: AssignedPartition] = [:]

    private static let idlePollMilliseconds: Int32 = 100
    private static let seekTimeoutMilliseconds = 5_000
    /// A silence that is long enough to delete a topic, create it and fill it while the client has no connection.
    private static let briefSilenceMilliseconds: Int64 = 500
    /// A connected client mostly hears that its topic is gone, and each check delays a record.
    private static let longSilenceMilliseconds: Int64 = 10_000

    init(
        _ configuration: KafkaConsumerConfiguration, mailbox: ConsumerMailbox, logger: Logger,
        deliver: @escaping @Sendable (KafkaConsumer.Event) -> Void
    ) throws(KafkaError) {
        self.configuration = configuration
        self.mailbox = mailbox
        self.deliver = deliver
        renewals = configuration.connection.renewals
        let callbacks = KafkaCallbacks(logger: logger)
        callbacks.failed = { error in mailbox.note(error) }
        callbacks.measured = { json in
            do {
                let statistics = try [KafkaPartition: KafkaPartitionStatistics](json: json)
                mailbox.state.withLock { $0.statistics = statistics }
            } catch {
                logger.warning("Kafka: the library's statistics cannot be read", metadata: ["error": "\(error)"])
            }
        }
        handle = try KafkaHandle(.consumer, try configuration.properties(), callbacks)
        mailbox.state.withLock { $0.handle = handle }
    }

    /// Reads until the owner closes the consumer, or it fails or is outdated. Then destroys the client.
    func run() {
        var failure: KafkaError?
        while failure == nil, performRequests(), configuration.connection.renewals == renewals {
            let batches = partitions.values.filter(\.isWanted).compactMap(nextBatch)
            if !batches.isEmpty { deliver(.batches(batches)) }
            failure = poll()
        }
        deliver(.ended(failure))
        mailbox.state.withLock { $0.handle = nil }
        for assigned in partitions.values { assigned.unassign(from: handle) }
        handle.destroy(withoutClosing: !handle.close(timeoutMilliseconds: 1_000))
        for closer in mailbox.state.withLock({ $0.closers.take() }) ?? [] { closer.resume() }
    }

    /// Returns false if the consumer is to close.
    private func performRequests() -> Bool {
        for request in mailbox.state.withLock({ exchange(&$0.requests, with: []) }) {
            switch request {
            case .read(let partition, let offset, let lastRecord, let assignment):
                let assigned = AssignedPartition(partition, assignment: assignment, at: offset, after: lastRecord)
                partitions.updateValue(assigned, forKey: partition)?.unassign(from: handle)
                do { try assigned.assign(to: handle) } catch { stop(assigned, error) }
            case .more(let wanted):
                for partition in wanted { partitions[partition]?.isWanted = true }
            case .stop(let partition): partitions.removeValue(forKey: partition)?.unassign(from: handle)
            case .close: return false
            }
        }
        return true
    }

    /// Waits for records or requests. Returns an error if the client must be replaced.
    private func poll() -> KafkaError? {
        guard let message = rd_kafka_consumer_poll(handle.pointer, Self.idlePollMilliseconds) else {
            return handle.fatalError
        }
        defer { rd_kafka_message_destroy(message) }
        switch message.pointee.err {
        case RD_KAFKA_RESP_ERR_NO_ERROR: return KafkaError(.fatal, "a record has bypassed the queue of its partition")
        // The library looks for the group's coordinator, although reading does not need it.
        case RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED: break
        default: mailbox.note(Self.error(in: message))
        }
        return handle.fatalError
    }

    // MARK: Reading

    /// Takes what the partition's queue has. Nil if there is no news.
    private func nextBatch(of assigned: AssignedPartition) -> KafkaBatch? {
        let start = assigned.position
        var batch = KafkaBatch(
            partition: assigned.partition, assignment: assigned.assignment, nextOffset: start,
            endOffset: assigned.reportedEnd)
        var isAtEnd = false
        do throws(KafkaError) {
            while batch.records.count < configuration.batchRecordLimit, batch.byteCount < configuration.batchByteLimit,
                let message = assigned.nextMessage()
            {
                defer { rd_kafka_message_destroy(message) }
                isAtEnd = false
                switch message.pointee.err {
                case RD_KAFKA_RESP_ERR_NO_ERROR: try add(KafkaReceivedRecord(message), of: assigned, to: &batch)
                case RD_KAFKA_RESP_ERR__PARTITION_EOF: isAtEnd = try reachEnd(message.pointee.offset, of: assigned)
                default: try recover(from: Self.error(in: message), at: message.pointee.offset, assigned)
                }
            }
        } catch {
            stop(assigned, error)
            return nil
        }
        guard isAtEnd || assigned.position > start else { return nil }
        mailbox.note(nil)
        batch.nextOffset = assigned.position
        batch.endOffset = isAtEnd ? assigned.position : max(assigned.position, fetchedEnd(of: assigned.partition))
        guard assigned.position > start || batch.endOffset != assigned.reportedEnd else { return nil }
        assigned.reportedEnd = batch.endOffset
        assigned.isWanted = false
        return batch
    }

    private func fetchedEnd(of partition: KafkaPartition) -> Int64 {
        var low: Int64 = 0
        var high: Int64 = 0
        rd_kafka_get_watermark_offsets(handle.pointer, partition.topic, partition.number, &low, &high)
        return high
    }

    private func add(
        _ record: KafkaReceivedRecord, of assigned: AssignedPartition, to batch: inout KafkaBatch
    ) throws(KafkaError) {
        guard try accept(record.offset, of: assigned) else { return }
        guard record.offset >= assigned.position else {
            try assigned.lastRecord?.compare(with: record, of: assigned.partition)
            return
        }
        assigned.position = record.offset + 1
        assigned.lastRecord = record.mark
        batch.records.append(record)
        batch.byteCount += record.byteCount
    }

    /// Moves past transaction markers. Otherwise their removal by retention would look like a loss of records.
    /// - Returns: whether the partition is at its end.
    private func reachEnd(_ offset: Int64, of assigned: AssignedPartition) throws(KafkaError) -> Bool {
        if case .checked = assigned.progress { assigned.progress = .heard(atMilliseconds: monotonicMilliseconds()) }
        if offset > assigned.position, try accept(offset, of: assigned) { assigned.position = offset }

        return offset <= assigned.position
    }

    /// False if what the library returned at this offset is to be dropped. Seeks again in two cases, and accepts the second
    /// answer:
    /// - The partition was silent, so the last record must be compared.
    /// - The first offset after a seek is later than expected. There may be only transaction markers in between, or the
    ///   library reads elsewhere, because it may get the answer about an end of the partition after the seek.
    private func accept(_ offset: Int64, of assigned: AssignedPartition) throws(KafkaError) -> Bool {
        let now = monotonicMilliseconds()

        let isDoubtful =
            switch assigned.progress {
            case .moved: offset > assigned.position
            case .checked: false
            case .heard(let then): assigned.lastRecord != nil && isSuspicious(silenceFrom: then, to: now)
            }
        if isDoubtful { try move(assigned) }
        // The record after the last one counts however late it comes, or slow brokers would never be read.
        assigned.progress = isDoubtful || offset < assigned.position ? .checked : .heard(atMilliseconds: now)
        return !isDoubtful
    }

    private func isSuspicious(silenceFrom start: Int64, to end: Int64) -> Bool {
        guard end - start > Self.briefSilenceMilliseconds else { return false }
        return end - start > Self.longSilenceMilliseconds
            || mailbox.state.withLock { $0.lastErrorMilliseconds } >= start
    }

    /// Continues at our own position.
    private func move(_ assigned: AssignedPartition) throws(KafkaError) {
        do throws(KafkaError) {
            try handle.seek(assigned.partition, to: assigned.start, timeoutMilliseconds: Self.seekTimeoutMilliseconds)
        } catch {
            guard error.code == "_STATE" || error.kind == .timedOut else { throw error }
            // After some errors the library reads a partition only after a new assignment.
            assigned.unassign(from: handle)
            try assigned.assign(to: handle)
        }
        assigned.progress = .moved
    }

    // MARK: Errors

    private static func error(in message: UnsafeMutablePointer<rd_kafka_message_t>) -> KafkaError {
        KafkaError(code: message.pointee.err, detail: rd_kafka_message_errstr(message).map { String(cString: $0) })
    }

    /// Throws if the partition must stop.
    private func recover(from error: KafkaError, at offset: Int64, _ assigned: AssignedPartition) throws(KafkaError) {
        if [.unknownTopic, .unknownPartition, .notAuthorized].contains(error.kind) { throw error }
        guard error.kind == .offsetOutOfRange else { return mailbox.note(error) }
        // Retention has deleted the offset, or the topic was replaced.
        let watermarks = try? handle.watermarks(of: assigned.partition, timeoutMilliseconds: 2_000)
        if let cause = watermarks?.error(readingAt: assigned.position, of: assigned.partition) { throw cause }
        // An error about an earlier offset is left from a start that was given up.
        guard assigned.lastRecord != nil || offset < assigned.position else { throw error }
        // Retention has removed only what was read. In any other case the last record shows what happened.
        if let watermarks, assigned.start < watermarks.low { assigned.lastRecord = nil }
        try move(assigned)
    }

    private func stop(_ assigned: AssignedPartition, _ error: KafkaError) {
        partitions.removeValue(forKey: assigned.partition)?.unassign(from: handle)
        deliver(.stopped(assigned.partition, assignment: assigned.assignment, error))
    }

}
