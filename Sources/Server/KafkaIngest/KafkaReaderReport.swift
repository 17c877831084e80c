public import API
import Basics
import Kafka
import Ledger
import Synchronization

extension StreamWorker {
    /// The present status.
    public var report: KafkaReaderStatus {
        let snapshot = state.withLock { $0 }
        let view = snapshot.reading ?? ReadingView()
        let statistics = snapshot.consumer?.statistics ?? [:]
        let partitions = view.lanes.sorted { $0.key < $1.key }.map { partition, lane in
            var status = lane.status
            if partition.topic != configuration.topic { status.topic = partition.topic }
            if snapshot.survey?.watermarks(of: partition) == nil { status.lag = nil }
            if status.state == .stopped { status.alarm = status.alarm ?? snapshot.alarms[partition]?.alarm }
            status.heldBack = statistics[partition]?.heldBack ?? 0
            return status
        }
        var counters = snapshot.counters
        counters.reports = snapshot.appliedReports
        counters.show(snapshot.fates)
        let isStandby = !sink.isLeading
        var status = KafkaReaderStatus(
            state: snapshot.readerState(partitions, isStandby: isStandby), topic: configuration.topic,
            group: configuration.group, clusterID: snapshot.clusterID, paused: snapshot.isPaused,
            heldRecords: partitions.reduce(0) { $0 + $1.heldRecords }, heldBytes: view.heldBytes,
            queuedRecords: view.queuedRecords, queuedBytes: view.queuedBytes,
            trouble: snapshot.trouble ?? snapshot.survey?.trouble ?? snapshot.consumer?.lastError.map { "\($0)" },
            counters: counters, partitions: partitions.filter { $0.topic == nil })
        status.standby = isStandby
        status.alarm = snapshot.topicAlarm
        status.backlog = snapshot.backlog(nowMicroseconds: decoder.clock())
        if status.backlog?.records == nil || !isStandby && partitions.isEmpty { status.lag = nil }
        if partitions.count > status.partitions.count { status.otherPartitions = partitions.filter { $0.topic != nil } }
        if !snapshot.warnings.isEmpty { status.warnings = snapshot.warnings.values.sorted() }
        return status
    }

    /// What is wrong with the records of a topic, as far as this node reads them.
    public var topicProblems: [ClusterStatus.Problem] {
        let watches = state.withLock { $0.reading == nil ? [:] : $0.topics }
        return watches.sorted { $0.key < $1.key }.flatMap {
            $0.value.problems(nowMilliseconds: monotonicMilliseconds())
        }
    }
}

extension StreamWorkerState {
    fileprivate func readerState(_ partitions: [KafkaReaderStatus.Partition], isStandby: Bool)
        -> KafkaReaderStatus.State
    {
        if isStopped { return .stopped }
        if !missingTopics.isEmpty || partitions.contains(where: { $0.state == .stopped }) { return .alarm }
        if isPaused { return .paused }
        if survey?.hasNoEnd ?? true { return .starting }
        if isStandby { return .running }
        if partitions.isEmpty || partitions.contains(where: { $0.state == .opening }) { return .starting }
        return partitions.contains { $0.state == .waiting } ? .waiting : .running
    }

    mutating func adopt(_ new: TopicSurvey) {
        guard survey.map({ $0.beganAt < new.beganAt }) ?? true else { return }
        survey = new
        guard let offsets = new.offsets else { return }
        let statistics = consumer?.statistics ?? [:]
        for partition in new.ends.keys {
            guard let watermarks = new.watermarks(of: partition) else { continue }
            seenEnds[partition, default: SeenEnds()].add(
                end: max(watermarks.high, statistics[partition]?.hiddenEnd ?? 0),
                stored: offsets[partition]?.next ?? watermarks.low, nowMilliseconds: monotonicMilliseconds())
        }
    }

    /// Nil before the first survey. What the node reads itself is more recent than that.
    fileprivate func backlog(nowMicroseconds now: Int64) -> KafkaBacklog? {
        guard let survey else { return nil }
        var backlog = KafkaBacklog()
        backlog.outOfOrder = reading?.isOutOfOrder ?? false
        var unknown = survey.trouble
        var records: Int64 = 0
        var oldestMilliseconds: Int64 = 0
        let statistics = consumer?.statistics ?? [:]
        for partition in survey.ends.keys.sorted() {
            let stored = survey.offsets?[partition]
            let lane = reading?.lanes[partition]
            let committed = lane?.status.committedOffset
            backlog.waitingReports += (committed == nil ? stored?.waiting.count : lane?.waitingCount) ?? 0
            guard let watermarks = survey.watermarks(of: partition), let clusterID = survey.clusterID else { continue }
            if committed == nil,
                case .alarm(_, let message) = PartitionOpening(
                    of: partition, stored: stored, clusterID: clusterID, watermarks: watermarks)
            {
                unknown = unknown ?? message
            }
            let next = committed ?? stored?.next ?? watermarks.low
            let hiddenEnd = statistics[partition]?.hiddenEnd ?? 0
            records += max(0, lane?.status.lag ?? 0, watermarks.high - next, hiddenEnd - next)
            let seenAge = seenEnds[partition]?.ageMilliseconds(ofOffset: next) ?? 0
            oldestMilliseconds = max(oldestMilliseconds, seenAge, (now - (lane?.oldestMicroseconds ?? now)) / 1_000)
            if lane?.status.state == .stopped, let alarm = lane?.status.alarm ?? alarms[partition]?.alarm {
                backlog.cause = "\(partition) has stopped: \(alarm.message)"
            } else if seenAge > 0, next >= watermarks.high, hiddenEnd > next {
                backlog.cause = backlog.cause ?? "a producer has left a transaction open in \(partition)"
            }
        }
        if isPaused, reading != nil { backlog.cause = "an operator has paused reading" }
        backlog.cause = unknown ?? backlog.cause
        guard unknown == nil else { return backlog }
        backlog.records = records
        backlog.oldestSeconds = oldestMilliseconds / 1_000
        return backlog
    }
}

extension KafkaPartitionStatistics {
    /// The end of the records behind an open transaction, which a survey does not see.
    fileprivate var hiddenEnd: Int64? { heldBack > 0 ? highWatermark : nil }
}

extension KafkaReaderStatus.Counters {
    mutating func count(_ outcome: BatchOutcome, records: Int) {
        switch outcome {
        case .committed(let receipt):
            batches += 1
            self.records += records
            duplicates += receipt.duplicates
        case .conflict: conflicts += 1
        case .unavailable, .tooManyPartitions, .invalid: refusals += 1
        }
    }
}

extension KafkaBacklog {
    /// Records that are unread for longer are a problem of the cluster.
    private static let toleratedSeconds: Int64 = 30

    /// For `cluster status`. While there is one, counters may lack events.
    public var problem: ClusterStatus.Problem? {
        var detail = "the lag behind Kafka is unknown"
        if let records, let oldestSeconds {
            guard oldestSeconds >= Self.toleratedSeconds || outOfOrder else { return nil }
            detail = "Kafka has \(records) unread records, the oldest for \(oldestSeconds) s"
        }
        if outOfOrder { detail += ", and payments are judged out of order" }
        if let cause { detail += ": \(cause)" }
        let step = cause == nil || records == nil ? nil : "Remove that cause. `GET /pipeline` shows each partition."
        return ClusterStatus.Problem(.kafka, detail, nextStep: step)
    }
}
