package import API
import DequeModule
package import Kafka

/// A worker's state, under one lock.
struct StreamWorkerState {
    /// To be performed outside the lock, in the order of the decisions.
    struct PendingAction {
        let partition: KafkaPartition
        let generation: UInt64
        let action: PartitionWindow.Action
    }

    var lanes: [KafkaPartition: PartitionLane] = [:]
    /// They outlive the assignment, because a new assignment does not repair a partition.
    var alarms: [KafkaPartition: UnansweredAlarm] = [:]
    var lastGeneration: UInt64 = 0
    var pendingActions: Deque<PendingAction> = []
    /// One thread at a time performs them.
    var isPerformingActions = false
    var consumer: KafkaConsumer?
    var clusterID: String?
    var isPaused = false
    var isStopped = false
    /// The reading task, if it waits for room.
    var reader: CheckedContinuation<Void, Never>?
    var counters = KafkaReaderStatus.Counters()
    /// Why the last consumer failed or partitions cannot be opened; nil when all is well.
    var trouble: String?
    /// With `start: latest`: the ledger has the offsets at which the topic starts.
    var hasStart = false
    /// While the brokers deny the topic.
    var missingTopic: StreamAlarm?
    /// By topic.
    var topicWarnings: [String: String] = [:]
    /// Replaces the configured one, which the brokers refused.
    var sessionTimeoutMilliseconds: Int?

    /// One alarm for all that a deleted or recreated topic does to its partitions.
    var topicAlarm: StreamAlarm? {
        missingTopic
            ?? alarms.filter { lanes[$0.key]?.isStopped == true && $0.value.alarm.kind.concernsTopic }
            .map(\.value.alarm).min { $0.since < $1.since }
    }

    var heldRecords: Int { lanes.values.reduce(0) { $0 + ($1.window?.heldRecords ?? 0) } }
    var heldBytes: Int { lanes.values.reduce(0) { $0 + ($1.window?.heldBytes ?? 0) } }

    /// The reading task, if it waits and may continue.
    mutating func takeReader(within limits: StreamConfiguration) -> CheckedContinuation<Void, Never>? {
        guard reader != nil, isStopped || hasRoom(within: limits) else { return nil }
        return reader.take()
    }

    func hasRoom(within limits: StreamConfiguration) -> Bool {
        heldRecords < limits.heldRecords && heldBytes < limits.heldBytes
    }

    /// Replaces any earlier lane of the partition.
    mutating func makeLane(_ partition: KafkaPartition) -> UInt64 {
        lastGeneration += 1
        lanes[partition] = PartitionLane(generation: lastGeneration)
        return lastGeneration
    }

    /// Changes the partition's window and stores the resulting actions. Does nothing if the lane has been replaced.
    mutating func changeWindow(
        of partition: KafkaPartition, _ generation: UInt64, _ body: (inout PartitionWindow) -> [PartitionWindow.Action]
    ) {
        guard var lane = lanes[partition], lane.generation == generation, case .reading(var window) = lane.phase else {
            return
        }
        // Without a second reference the window changes in place.
        lane.phase = .opening
        lanes[partition] = lane
        let actions = body(&window)
        lane.phase = .reading(window)
        lanes[partition] = lane
        for action in actions {
            pendingActions.append(PendingAction(partition: partition, generation: generation, action: action))
        }
    }

    /// Releases the partition's alarm if the ledger's offset answers it.
    mutating func noteAnswer(to partition: KafkaPartition, _ stored: LedgerOffset?) {
        if alarms[partition]?.isAnswered(by: stored) == true { alarms[partition]?.clusterID = nil }
    }

    /// Stops reading the partition until the alarm is answered. Nil if it had stopped already or the lane has been
    /// replaced, else whether the alarm is new.
    mutating func stop(
        _ partition: KafkaPartition, _ generation: UInt64, _ alarm: StreamAlarm, at stored: LedgerOffset?
    ) -> Bool? {
        guard let lane = lanes[partition], lane.generation == generation, !lane.isStopped else { return nil }
        // No other trouble may replace an alarm that waits for an operator.
        if let earlier = alarms[partition], earlier.holds, earlier.alarm.kind != alarm.kind {
            lanes[partition]!.phase = .stopped
            return false
        }
        let isNew = !alarm.kind.concernsTopic || topicAlarm == nil
        var offsets = (stored?.next ?? 0)...(stored?.next ?? 0)
        if let window = lane.window {
            offsets = min(window.committed, window.position)...max(window.committed, window.position)
        }
        alarms[partition] = UnansweredAlarm(
            alarm: alarm, clusterID: stored?.clusterID ?? (lane.isKnown ? clusterID : nil), offsets: offsets)
        if isNew { counters.alarms += 1 }
        lanes[partition]!.phase = .stopped
        return isNew
    }
}

/// The state of an assigned partition.
struct PartitionLane {
    enum Phase {
        /// The worker looks up where to start.
        case opening
        case reading(PartitionWindow)
        case stopped
    }

    /// Distinguishes this assignment from earlier ones of the same partition, whose events are dropped.
    let generation: UInt64
    var phase = Phase.opening
    /// The ledger has an offset for it.
    var isKnown = false

    var window: PartitionWindow? {
        if case .reading(let window) = phase { window } else { nil }
    }

    var isStopped: Bool {
        if case .stopped = phase { true } else { false }
    }
}

/// An alarm and the ledger's offset at that time. It counts as unanswered until that offset changes.
struct UnansweredAlarm {
    var alarm: StreamAlarm
    /// Nil if the ledger did not know the partition, or has answered the alarm: then nothing can be skipped.
    var clusterID: String?
    /// From the ledger's offset to the end of the batches that were under way.
    var offsets: ClosedRange<Int64>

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
        if let error = watermarks.error(readingAt: stored.next, of: partition) {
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
