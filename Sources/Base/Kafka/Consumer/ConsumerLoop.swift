import Basics
import CRdkafka
import Logging
import Synchronization

/// The work of a consumer's thread. All of it runs on that thread, also the library's callbacks, because they run
/// during its polls.
final class ConsumerLoop: @unchecked Sendable {
    private let configuration: KafkaConsumerConfiguration
    private let delegate: any KafkaConsumerDelegate
    private let mailbox: ConsumerMailbox
    private let logger: Logger
    /// Those of the connection before the client was made.
    private let renewals: Int
    /// Partitions are paused because the consumer holds too much. Callers that take a batch must then wake the thread.
    let isUnderPressure = Atomic(false)

    private var handle: KafkaHandle!
    private var partitions: [KafkaPartition: AssignedPartition] = [:]
    private var assembler: BatchAssembler
    private var assignment: UInt64 = 0
    private var ownerPausesAll = false
    private var ownerPauses: Set<KafkaPartition> = []
    private var hasError = false
    private var nextPublishMilliseconds: Int64 = 0
    /// Most records have the previous one's topic, whose address does not change while it is assigned.
    private var lastTopic: (pointer: OpaquePointer?, name: String) = (nil, "")

    private static let idlePollMilliseconds: Int64 = 100
    private static let publishMilliseconds: Int64 = 100
    private static let seekTimeoutMilliseconds = 5_000
    /// A silence that is long enough to delete a topic, create it and fill it without the library noticing.
    private static let silenceMilliseconds: Int64 = 500

    init(
        _ configuration: KafkaConsumerConfiguration, delegate: any KafkaConsumerDelegate, mailbox: ConsumerMailbox,
        logger: Logger
    ) {
        self.configuration = configuration
        self.delegate = delegate
        self.mailbox = mailbox
        self.logger = logger
        renewals = configuration.connection.renewals
        assembler = BatchAssembler(
            recordLimit: configuration.batchRecordLimit, byteLimit: configuration.batchByteLimit,
            ageMilliseconds: Int64(configuration.batchMilliseconds))
    }

    /// The callbacks for the client that `run` gets.
    func callbacks() -> KafkaCallbacks {
        let callbacks = KafkaCallbacks(logger: logger)
        callbacks.rebalanced = { [weak self] code, list in self?.rebalanced(code, list) }
        callbacks.failed = { [weak self] error in self?.note(error) }
        callbacks.measured = { [mailbox, logger] json in
            do {
                mailbox.publish(try [KafkaPartition: KafkaPartitionStatistics](json: json))
            } catch {
                logger.warning("Kafka: the library's statistics cannot be read", metadata: ["error": "\(error)"])
            }
        }
        return callbacks
    }

    /// Reads until the owner closes the consumer, or it fails or is outdated. The caller destroys the client afterwards.
    /// - Returns: whether the consumer left its group properly.
    func run(_ handle: KafkaHandle) -> Bool {
        self.handle = handle
        defer { self.handle = nil }
        while true {
            let (requests, closeTimeoutMilliseconds) = mailbox.takeRequests()
            for request in requests { perform(request) }
            if let closeTimeoutMilliseconds { return close(timeoutMilliseconds: closeTimeoutMilliseconds) }
            if configuration.connection.renewals != renewals { return close(timeoutMilliseconds: 3_000) }
            if let failure = pollOnce() { return fail(failure) }
            let now = monotonicMilliseconds()
            for batch in assembler.takeDue(nowMilliseconds: now) { mailbox.deliver(batch) }
            regulate()
            if now >= nextPublishMilliseconds { publish() }
        }
    }

    // MARK: Reading

    /// Returns an error if the client is broken.
    private func pollOnce() -> KafkaError? {
        let now = monotonicMilliseconds()
        let wait = assembler.nextDeadlineMilliseconds.map { max(0, min($0 - now, Self.idlePollMilliseconds)) }
        guard let message = rd_kafka_consumer_poll(handle.pointer, Int32(wait ?? Self.idlePollMilliseconds)) else {
            return handle.fatalError
        }
        defer { rd_kafka_message_destroy(message) }
        switch message.pointee.err {
        case RD_KAFKA_RESP_ERR_NO_ERROR: take(KafkaReceivedRecord(message), of: partition(of: message))
        case RD_KAFKA_RESP_ERR__PARTITION_EOF: takeEnd(message.pointee.offset, of: partition(of: message))
        case RD_KAFKA_RESP_ERR_INVALID_SESSION_TIMEOUT: return KafkaError(code: message.pointee.err)
        default:
            if let fatal = handle.fatalError { return fatal }
            takeError(message)
        }
        return nil
    }

    private func take(_ record: KafkaReceivedRecord, of partition: KafkaPartition) {
        guard let assigned = accept(record.offset, of: partition) else { return }
        if let position = assigned.position, record.offset < position {
            guard let last = assigned.lastRecord, record.offset >= last.offset, record.mark != last else { return }
            let message = "\(partition) has another record at offset \(record.offset) than the one that was read"
            return stop(partition, KafkaError(.topicReplaced, message + ": it was created again or lost its end"))
        }
        partitions[partition]!.position = record.offset + 1
        partitions[partition]!.lastRecord = record.mark
        let full = assembler.append(
            record, of: partition, expectedOffset: assigned.position, assignment: assignment,
            nowMilliseconds: monotonicMilliseconds())
        if let full { mailbox.deliver(full) }
    }

    /// Moves past transaction markers. Otherwise their removal by retention would look like a loss of records.
    private func takeEnd(_ offset: Int64, of partition: KafkaPartition) {
        clearError()
        if case .checked = partitions[partition]?.progress {
            partitions[partition]!.progress = .heard(atMilliseconds: monotonicMilliseconds())
        }
        guard let position = partitions[partition]?.position, offset > position, accept(offset, of: partition) != nil
        else { return }
        partitions[partition]!.position = offset
        var batch =
            assembler.drop(partition)
            ?? KafkaBatch(
                partition: partition, records: [], expectedOffset: position, assignment: assignment, byteCount: 0)
        batch.endOffset = offset
        mailbox.deliver(batch)
    }

    /// Nil if what the library returned at this offset is to be dropped. Seeks again in two cases, and accepts the second
    /// answer:
    /// - The partition was silent, so the last record must be compared.
    /// - The first offset after a seek is later than expected. There may be only transaction markers in between, or the
    ///   library reads elsewhere, because it may get the answer about an end of the partition after the seek.
    private func accept(_ offset: Int64, of partition: KafkaPartition) -> AssignedPartition? {
        guard let assigned = partitions[partition], !assigned.pauseReasons.contains(.held) else { return nil }
        clearError()
        let now = monotonicMilliseconds()
        let isDoubtful =
            switch assigned.progress {
            case .moved: offset > assigned.position ?? .max
            case .checked: false
            case .heard(let then): assigned.lastRecord != nil && now - then > Self.silenceMilliseconds
            }
        guard isDoubtful else {
            // The record after the last one counts however late it comes, or slow brokers would never be read.
            partitions[partition]!.progress = offset < assigned.position ?? 0 ? .checked : .heard(atMilliseconds: now)
            return assigned
        }
        // A paused partition moves when it continues.
        if !assigned.isPaused { move(partition) }
        partitions[partition]!.progress = .checked
        return nil
    }

    private func clearError() {
        guard hasError else { return }
        hasError = false
        mailbox.publish(nil as KafkaError?)
    }

    private func partition(of message: UnsafeMutablePointer<rd_kafka_message_t>) -> KafkaPartition {
        if message.pointee.rkt != lastTopic.pointer {
            let name = message.pointee.rkt.map { String(cString: rd_kafka_topic_name($0)) } ?? ""
            lastTopic = (message.pointee.rkt, name)
        }
        return KafkaPartition(topic: lastTopic.name, number: message.pointee.partition)
    }

    /// An error that the library returns in place of a record. Some errors concern one partition or topic.
    private func takeError(_ message: UnsafeMutablePointer<rd_kafka_message_t>) {
        // The error may concern a topic that is not assigned, whose address may be reused.
        let topic = message.pointee.rkt.map { String(cString: rd_kafka_topic_name($0)) } ?? ""
        let partition = KafkaPartition(topic: topic, number: message.pointee.partition)
        let detail = rd_kafka_message_errstr(message).map { String(cString: $0) }
        let error = KafkaError(code: message.pointee.err, detail: detail)
        switch error.kind {
        case .offsetOutOfRange: explain(error, at: message.pointee.offset, of: partition)
        case .unknownTopic, .unknownPartition, .notAuthorized:
            // The library reports an error of a whole topic for partition 0.
            let hit = error.kind == .unknownPartition ? [partition] : partitions.keys.filter { $0.topic == topic }
            for partition in hit.sorted() { stop(partition, error) }
            note(error)
        default: note(error)
        }
    }

    /// Finds out whether retention deleted the offset or the topic was replaced.
    private func explain(_ outOfRange: KafkaError, at offset: Int64, of partition: KafkaPartition) {
        guard let assigned = partitions[partition], !assigned.pauseReasons.contains(.held) else { return }
        guard let position = assigned.position else { return stop(partition, outOfRange) }
        let watermarks = try? handle.watermarks(of: partition, timeoutMilliseconds: 2_000)
        if let error = watermarks?.error(readingAt: position, of: partition) { return stop(partition, error) }
        // An error about an earlier offset is left from a start that was given up.
        guard assigned.lastRecord != nil || offset < position else { return stop(partition, outOfRange) }
        // Retention has removed only what was read. In any other case the last record shows what happened.
        if let watermarks, assigned.start < watermarks.low { partitions[partition]!.lastRecord = nil }
        move(partition)
    }

    private func stop(_ partition: KafkaPartition, _ error: KafkaError) {
        guard partitions[partition] != nil, !partitions[partition]!.pauseReasons.contains(.held) else { return }
        pause([partition], .held)
        delegate.partitionStopped(partition, error)
    }

    private func note(_ error: KafkaError) {
        hasError = true
        mailbox.publish(error)
        logger.debug("Kafka consumer", metadata: ["error": "\(error)"])
    }

    // MARK: Pausing

    private func regulate() {
        let (readyRecords, readyBytes) = mailbox.held
        let (records, bytes) = (readyRecords + assembler.records, readyBytes + assembler.bytes)
        if isUnderPressure.load(ordering: .relaxed) {
            guard records <= configuration.recordMarks.low, bytes <= configuration.byteMarks.low else { return }
            isUnderPressure.store(false, ordering: .sequentiallyConsistent)
            unpause(Array(partitions.keys), .pressure)
        } else {
            guard records >= configuration.recordMarks.high || bytes >= configuration.byteMarks.high else { return }
            pause(Array(partitions.keys), .pressure)
            isUnderPressure.store(true, ordering: .sequentiallyConsistent)
        }
        publish()
    }

    private func pause(_ wanted: [KafkaPartition], _ reason: AssignedPartition.PauseReasons) {
        var running: [KafkaPartition] = []
        for partition in wanted where partitions[partition] != nil {
            if !partitions[partition]!.isPaused { running.append(partition) }
            partitions[partition]!.pauseReasons.insert(reason)
        }
        guard !running.isEmpty else { return }
        do throws(KafkaError) {
            try handle.setPaused(true, running)
        } catch {
            // Records that still arrive are counted, and their order is right. Only the limit is exceeded.
            logger.warning("Kafka: partitions cannot be paused", metadata: ["error": "\(error)"])
        }
    }

    private func unpause(_ wanted: [KafkaPartition], _ reason: AssignedPartition.PauseReasons) {
        for partition in wanted.sorted() where partitions[partition]?.pauseReasons.contains(reason) == true {
            partitions[partition]!.pauseReasons.remove(reason)
            if !partitions[partition]!.isPaused { move(partition, resuming: true) }
        }
    }

    /// Continues at our own position. The library's is not reliable after a pause. Stops the partition if that fails.
    @discardableResult
    private func move(_ partition: KafkaPartition, resuming: Bool = false) -> KafkaError? {
        do throws(KafkaError) {
            if resuming { try handle.setPaused(false, [partition]) }
            guard partitions[partition]!.position != nil else { return nil }
            do throws(KafkaError) {
                try handle.seek(
                    partition, to: partitions[partition]!.start, timeoutMilliseconds: Self.seekTimeoutMilliseconds)
            } catch  where error.code == "_STATE" || error.kind == .timedOut {
                // After some errors the library reads a partition only after a new assignment, and it can only replace
                // the whole assignment.
                try assign()
            }
            partitions[partition]!.progress = .moved
            return nil
        } catch {
            stop(partition, error)
            return error
        }
    }

    /// Assigns all partitions again, each at its position.
    private func assign() throws(KafkaError) {
        try handle.assign(PartitionList(partitions.values.map { ($0.partition, $0.start) }))
        for partition in partitions.keys { partitions[partition]!.progress = .moved }
        let paused = partitions.values.filter(\.isPaused).map(\.partition)
        if !paused.isEmpty { try handle.setPaused(true, paused) }
    }

    // MARK: Requests

    private func perform(_ request: ConsumerMailbox.Request) {
        switch request {
        case .seek(let partition, let offset, let last, let done): done(seek(partition, to: offset, after: last))
        case .pauseAll:
            ownerPausesAll = true
            pause(Array(partitions.keys), .owner)
        case .resumeAll:
            ownerPausesAll = false
            ownerPauses = []
            unpause(Array(partitions.keys), .owner)
        case .pause(let partition):
            ownerPauses.insert(partition)
            pause([partition], .owner)
        case .resume(let partition):
            ownerPauses.remove(partition)
            if !ownerPausesAll { unpause([partition], .owner) }
        }
        publish()
    }

    private func seek(_ partition: KafkaPartition, to offset: Int64, after last: RecordMark?) -> KafkaError? {
        guard let assigned = partitions[partition] else {
            return KafkaError(.notAssigned, "\(partition) is not assigned to this consumer")
        }
        assembler.drop(partition)
        mailbox.dropReady(of: [partition])
        partitions[partition]!.position = offset
        partitions[partition]!.lastRecord = last
        partitions[partition]!.pauseReasons.remove(.held)
        // A partition that stays paused moves when it continues.
        return partitions[partition]!.isPaused ? nil : move(partition, resuming: assigned.isPaused)
    }

    private func publish() {
        nextPublishMilliseconds = monotonicMilliseconds() + Self.publishMilliseconds
        mailbox.publish(partitions.values)
    }

    // MARK: Rebalancing

    private func rebalanced(
        _ code: rd_kafka_resp_err_t, _ list: UnsafeMutablePointer<rd_kafka_topic_partition_list_t>?
    ) {
        guard handle != nil else { return }
        do throws(KafkaError) {
            if code == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS {
                try assigned(PartitionList.partitions(of: list))
            } else {
                let isRevocation = code == RD_KAFKA_RESP_ERR__REVOKE_PARTITIONS
                if !isRevocation { note(KafkaError(code: code)) }
                let paused = partitions.values.filter(\.isPaused).map(\.partition)
                wentAway(isRevocation && rd_kafka_assignment_lost(handle.pointer) == 0 ? .revoked : .lost)
                try handle.assign(nil)
                // The library would keep the pause, also when the partition comes back.
                if !paused.isEmpty { try handle.setPaused(false, paused) }
            }
        } catch {
            note(error)
            logger.error("Kafka: the assignment of partitions failed", metadata: ["error": "\(error)"])
        }
        publish()
    }

    private func assigned(_ new: [KafkaPartition]) throws(KafkaError) {
        assignment += 1
        lastTopic = (nil, "")
        let starts = new.isEmpty ? [:] : delegate.startingPoints(of: new)
        partitions = [:]
        for partition in new {
            var state = AssignedPartition(partition, startingAt: starts[partition] ?? .hold)
            if ownerPausesAll || ownerPauses.contains(partition) { state.pauseReasons.insert(.owner) }
            if isUnderPressure.load(ordering: .relaxed) { state.pauseReasons.insert(.pressure) }
            partitions[partition] = state
        }
        try assign()
    }

    private func wentAway(_ how: KafkaRevocation) {
        guard !partitions.isEmpty else { return }
        let gone = partitions.keys.sorted()
        for partition in gone { assembler.drop(partition) }
        mailbox.dropReady(of: Set(gone))
        partitions = [:]
        delegate.partitionsWentAway(gone, how)
    }

    // MARK: The end

    private func close(timeoutMilliseconds: Int) -> Bool {
        let isClosed = handle.close(timeoutMilliseconds: timeoutMilliseconds)
        // Partitions that remain here were not revoked by the group in time.
        wentAway(.lost)
        mailbox.publish(partitions.values)
        mailbox.end(nil)
        return isClosed
    }

    private func fail(_ failure: KafkaError) -> Bool {
        logger.error("Kafka: the consumer failed", metadata: ["error": "\(failure)"])
        wentAway(.lost)
        mailbox.publish(partitions.values)
        delegate.consumerFailed(failure)
        mailbox.end(failure)
        return handle.close(timeoutMilliseconds: 1_000)
    }
}
