package import API
package import Kafka

/// A worker's state, under one lock.
struct StreamWorkerState {
    enum WarningSubject: Hashable {
        case topic(String)
        case group, reports
    }

    /// Both are nil unless this node reads.
    var consumer: KafkaConsumer?
    var reading: ReadingView?
    var survey: TopicSurvey?
    var seenEnds: [KafkaPartition: SeenEnds] = [:]
    /// They outlive a session, because a new one does not repair a partition.
    var alarms: [KafkaPartition: UnansweredAlarm] = [:]
    var clusterID: String?
    var isPaused = false
    var isStopped = false
    var counters = KafkaReaderStatus.Counters()
    var appliedReports = 0
    var fates = RecordFates()
    var topics: [String: TopicWatch] = [:]
    /// Why the last consumer failed or the ledger's offsets cannot be read; nil when all is well.
    var trouble: String?
    /// With `start: latest`: the ledger has the offsets at which these topics start.
    var startedTopics: Set<String> = []
    /// The topics that the brokers deny, and the alarms of those that they have denied for long.
    var unknownSince: [String: ContinuousClock.Instant] = [:]
    var missingTopics: [String: StreamAlarm] = [:]
    var warnings: [WarningSubject: String] = [:]

    /// One alarm for all that a deleted or recreated topic does to its partitions.
    var topicAlarm: StreamAlarm? {
        let ofPartitions = alarms.values.filter { consumer != nil && $0.isRaised && $0.alarm.kind.concernsTopic }
        return (missingTopics.isEmpty ? ofPartitions.map(\.alarm) : Array(missingTopics.values)).min {
            $0.since < $1.since
        }
    }

    /// Nil if the ledger's offset answers the partition's alarm, which then holds no longer.
    mutating func unansweredAlarm(of partition: KafkaPartition, _ stored: LedgerOffset?) -> StreamAlarm? {
        if let earlier = alarms[partition], !earlier.isAnswered(by: stored) { return earlier.alarm }
        alarms[partition]?.clusterID = nil
        return nil
    }

    /// Returns whether the alarm is new.
    mutating func raise(_ new: UnansweredAlarm, of partition: KafkaPartition) -> Bool {
        let earlier = alarms[partition]
        var kept = new
        // No other trouble may replace an alarm that waits for an operator.
        if let earlier, earlier.holds, earlier.isRaised || !new.holds { kept = earlier }
        let isRepeated = earlier?.isRaised == true && earlier?.alarm.kind == kept.alarm.kind
        if isRepeated, let earlier { kept.alarm.since = earlier.alarm.since }
        let isNew = !isRepeated && (!kept.alarm.kind.concernsTopic || topicAlarm == nil)
        kept.isRaised = true
        alarms[partition] = kept
        if isNew { counters.alarms += 1 }
        return isNew
    }
}

/// What a `ReadingSession` shows of itself.
struct ReadingView {
    struct Lane {
        let status: KafkaReaderStatus.Partition
        /// Since when the first record that it holds has been unread.
        let oldestMicroseconds: Int64?
        let waitingCount: Int
    }

    var lanes: [KafkaPartition: Lane] = [:]
    var heldBytes = 0
    var queuedRecords = 0
    var queuedBytes = 0
    var isOutOfOrder = false
}

/// An alarm and the ledger's offset at that time. It counts as unanswered until that offset changes.
struct UnansweredAlarm {
    var alarm: StreamAlarm
    /// Nil if the ledger did not know the partition, or has answered the alarm: then nothing can be skipped.
    var clusterID: String?
    /// From the ledger's offset to the end of the batches that were under way.
    var offsets: ClosedRange<Int64>
    /// False while it is only a doubt, which has stopped no partition yet.
    var isRaised = false

    var holds: Bool { alarm.needsOperator && clusterID != nil }

    /// Whether the partition may be opened again.
    func isAnswered(by stored: LedgerOffset?) -> Bool {
        guard holds, let stored else { return true }
        // The last record shows whether it is the same topic.
        if alarm.kind == .topicMissing, stored.lastRecord != nil || stored.next == 0 { return true }
        return stored.clusterID != clusterID || !offsets.contains(stored.next)
    }
}

/// Where to start a topic that the ledger does not know. Partitions that are added later start at their oldest record.
public enum StreamStart: String, Sendable, CaseIterable {
    /// At the oldest record.
    case earliest
    /// After the newest record.
    case latest
}

/// Where to start reading a partition, or why it must not be read.
package enum PartitionOpening: Equatable {
    /// `isKnown`: the ledger has an offset for it.
    case begin(offset: Int64, isKnown: Bool)
    case alarm(StreamAlarm.Kind, String)

    package init(
        of partition: KafkaPartition, stored: LedgerOffset?, clusterID: String, watermarks: KafkaWatermarks
    ) {
        guard let stored else {
            self = .begin(offset: watermarks.low, isKnown: false)
            return
        }
        guard stored.clusterID == clusterID else {
            self = .alarm(
                .otherCluster,
                "offset \(stored.next) of \(partition) belongs to the Kafka cluster \"\(stored.clusterID)\", not to "
                    + "\"\(clusterID)\"")
            return
        }
        if let error = watermarks.error(readingAt: stored.next, of: partition)
            ?? stored.waiting.first.flatMap({ watermarks.error(readingAt: $0, of: partition) })
        {
            self = .alarm(StreamAlarm.Kind(error.kind), error.message)
            return
        }
        self = .begin(offset: stored.next, isKnown: true)
    }
}

extension StreamAlarm.Kind {
    var concernsTopic: Bool { [.topicMissing, .topicReplaced, .offsetBeyondEnd].contains(self) }

    init(_ kind: KafkaError.Kind) {
        switch kind {
        case .offsetExpired: self = .offsetExpired
        case .offsetBeyondEnd: self = .offsetBeyondEnd
        case .offsetOutOfRange: self = .offsetOutOfRange
        case .unknownTopic, .unknownPartition: self = .topicMissing
        case .topicReplaced: self = .topicReplaced
        case .notAuthorized: self = .notAuthorized
        case .invalidConfiguration, .overloaded, .tooLarge, .unreachable, .timedOut, .notAuthenticated, .notAssigned,
            .sessionTimeoutRefused, .fenced, .fatal, .closed, .other:
            self = .failed
        }
    }
}
