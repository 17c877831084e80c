import API
import Basics
import DequeModule
import Kafka
import Logging
import Synchronization

/// Opening and stopping of partitions.
extension ReadingSession {
    /// Takes over the worker's newest survey. False if it has other partitions.
    func adoptSurvey() -> Bool {
        guard let newest = worker.state.withLock({ $0.survey }), newest.beganAt > survey.beganAt else { return true }
        guard Set(newest.ends.keys) == Set(laneOfPartition.keys) else { return false }
        for (partition, lane) in laneOfPartition where merge.lanes[lane].phase == .reading {
            switch newest.ends[partition]! {
            case .success(let watermarks):
                merge.lanes[lane].surveyedEnd = watermarks.high
                merge.lanes[lane].isUnreachable = false
            case .failure(let error) where error.kind == .unknownTopic: close(lane, .opening)
            // One slow answer is no reason to doubt payments.
            case .failure: merge.lanes[lane].isUnreachable = survey.watermarks(of: partition) == nil
            }
        }
        survey = newest
        // Closed partitions get another chance, and an operator's reset is noticed.
        needsOffsets = true
        return true
    }

    /// No batch is under way.
    func continueLanes(at offsets: [KafkaPartition: LedgerOffset]) {
        merge.lacksPartitions = survey.lacksPartitions
        for lane in merge.lanes.indices {
            let stored = offsets[merge.lanes[lane].partition]
            guard merge.lanes[lane].phase == .reading else {
                open(lane, at: stored)
                continue
            }
            let taken = merge.lanes[lane].rewind(to: stored)
            countFates(of: lane)
            if let taken {
                reports.add(taken.map { (lane, $0) }, nowMilliseconds: monotonicMilliseconds())
            } else if let stored, stored.clusterID == merge.lanes[lane].stored.clusterID {
                read(lane, at: stored, isKnown: true, end: merge.lanes[lane].surveyedEnd)
            } else {
                close(lane, .opening)
            }
        }
        forgetEndedWaits()
    }

    private func open(_ lane: Int, at stored: LedgerOffset?) {
        let partition = merge.lanes[lane].partition
        guard feeds[lane].closedAt.map({ survey.beganAt > $0 }) ?? true else { return }
        switch survey.ends[partition]! {
        case .failure(let error):
            if let alarm = worker.state.withLock({ $0.missingTopics[partition.topic] }) {
                stop(lane, alarm, at: stored)
            } else if error.kind == .notAuthorized {
                stop(lane, .notAuthorized, error.message)
            }
        case .success(let watermarks):
            guard let clusterID = survey.clusterID else { return }
            if let alarm = worker.state.withLock({ $0.unansweredAlarm(of: partition, stored) }) {
                return stop(lane, alarm, at: stored)
            }
            var watermarks = watermarks
            // Another node may have read on since the survey.
            if let stored, stored.next != survey.offsets?[partition]?.next {
                watermarks.high = max(watermarks.high, stored.next)
            }
            switch PartitionOpening(of: partition, stored: stored, clusterID: clusterID, watermarks: watermarks) {
            case .alarm(let kind, let message):
                stop(lane, StreamAlarm(kind, message, sinceMicroseconds: wallClockMicroseconds()), at: stored)
            case .begin(let offset, let isKnown):
                read(
                    lane, at: stored ?? LedgerOffset(clusterID: clusterID, next: offset), isKnown: isKnown,
                    end: watermarks.high)
            }
        }
    }

    private func read(_ lane: Int, at stored: LedgerOffset, isKnown: Bool, end: Int64) {
        let partition = merge.lanes[lane].partition
        merge.lanes[lane].close(.opening)
        forgetEndedWaits()
        merge.lanes[lane].open(at: stored, isKnown: isKnown, end: end)
        // Reading from the first record that waits passes the last record, and `resumeWaits` compares that.
        let assignment = consumer.read(
            partition, from: stored.waiting.first ?? stored.next,
            after: stored.waiting.isEmpty ? stored.lastRecord : nil)
        feeds[lane] = Feed(assignment: assignment, unreadWaits: stored.waiting[...])
        worker.state.withLock { state in
            state.alarms[partition] = nil
            state.counters.seeks += 1
        }
    }

    private func forgetEndedWaits() { reports.keep(merge.lanes.map { Set($0.stored.waiting) }) }

    // MARK: Stopping

    func stopped(_ partition: KafkaPartition, _ assignment: UInt64, _ error: KafkaError) {
        guard let lane = laneOfPartition[partition], feeds[lane].assignment == assignment else { return }
        let kind = StreamAlarm.Kind(error.kind)
        guard kind == .topicMissing else { return stop(lane, kind, error.message) }
        // One broker's word is no alarm. The next survey asks again.
        if merge.lanes[lane].isKnown { worker.doubt([partition: merge.lanes[lane].stored]) }
        close(lane, .opening)
    }

    func stop(_ lane: Int, _ kind: StreamAlarm.Kind, _ message: String) {
        let alarm = StreamAlarm(kind, message, sinceMicroseconds: wallClockMicroseconds())
        stop(lane, alarm, at: merge.lanes[lane].isKnown ? merge.lanes[lane].stored : nil)
    }

    private func stop(_ lane: Int, _ alarm: StreamAlarm, at stored: LedgerOffset?) {
        let partition = merge.lanes[lane].partition
        let next = stored?.next ?? 0
        let unanswered = UnansweredAlarm(
            alarm: alarm, clusterID: stored?.clusterID, offsets: next...max(next, merge.lanes[lane].sentThrough))
        if worker.state.withLock({ $0.raise(unanswered, of: partition) }) {
            worker.logger.error("a partition stopped", metadata: ["partition": "\(partition)", "alarm": "\(alarm)"])
        }
        close(lane, .stopped)
    }

    private func close(_ lane: Int, _ phase: MergeLane.Phase) {
        if feeds[lane].assignment != nil { consumer.stopReading(merge.lanes[lane].partition) }
        feeds[lane] = Feed(closedAt: .now)
        merge.lanes[lane].close(phase)
        forgetEndedWaits()
    }

    // MARK: Status

    func publish() {
        var view = ReadingView()
        view.isOutOfOrder = merge.isOutOfOrder(nowMilliseconds: monotonicMilliseconds())
        let now = worker.decoder.clock()
        for (index, lane) in merge.lanes.enumerated() {
            var status = KafkaReaderStatus.Partition(
                partition: lane.partition.number, state: lane.phase == .stopped ? .stopped : .opening)
            if lane.phase == .reading {
                if lane.position >= lane.end, feeds[index].batch == nil, !lane.isUnreachable {
                    feeds[index].atEndMicroseconds = now
                }
                status.alarm = feeds[index].alarm
                status.state = status.alarm != nil ? .stopped : isLedgerAway ? .waiting : .reading
                status.committedOffset = lane.stored.next
                status.readOffset = lane.position
                status.lag = max(lane.end, feeds[index].batch?.endOffset ?? 0) - lane.stored.next
                status.heldRecords = lane.items.count
                status.batchesUnderWay = flights.count { $0.batch.lanes.contains(index) }
            }
            view.lanes[lane.partition] = ReadingView.Lane(
                status: status, oldestMicroseconds: lane.items.first?.unreadSinceMicroseconds,
                waitingCount: lane.stored.waiting.count)
            view.heldBytes += lane.byteCount
            view.queuedRecords += feeds[index].batch?.records.count ?? 0
            view.queuedBytes += feeds[index].batch?.byteCount ?? 0
        }
        worker.state.withLock { $0.reading = view }
    }
}
