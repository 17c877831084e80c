package import API
import DequeModule

/// Decides when a partition's batches go to the ledger, and what its answers mean. Without I/O and clock.
///
/// While all goes well several batches are under way. After any other answer one batch goes alone until the ledger
/// takes it. An offset conflict has three possible causes: the ledger already has the batch, from an earlier attempt or
/// another node; the batch overtook the previous one; or another node has moved the partition on, and reading continues
/// at the ledger's offset.
package struct PartitionWindow {
    package enum Action: Equatable {
        /// Submit the batch to the ledger, and pass on the answer with this ticket.
        case submit(ticket: UInt64, StreamBatch)
        /// Continue reading at this offset, then call `sought`.
        case seek(Int64)
        /// Call `retry` after this time.
        case retry(afterMilliseconds: Int)
        /// Stop reading the partition.
        case stop(StreamAlarm.Kind, String)
    }

    /// What to do with a batch that was read.
    package enum Admission: Equatable {
        /// Decode it from this offset on and append it.
        case take(from: Int64)
        /// Drop it: it was read before, or reading has stopped.
        case drop
        /// Offsets before it are missing: call `gap`.
        case gap
    }

    package enum Phase: Equatable {
        /// Reading is moving to this offset. Earlier batches may still arrive, and count if they continue at the
        /// position.
        case seeking(Int64)
        case running
        case stopped
    }

    private struct Entry {
        let ticket: UInt64
        let batch: StreamBatch
        var isUnderWay = false
        /// It was first in line when it was submitted, so a conflict shows the ledger's real offset.
        var wasFirst = false
        var isDone = false
    }

    private enum Pace {
        /// One batch at a time.
        case probe
        case flow
    }

    package private(set) var phase: Phase
    /// The ledger's next offset, as far as this node knows.
    package private(set) var committed: Int64
    /// The next batch must start here.
    package private(set) var position: Int64
    package private(set) var heldRecords = 0
    package private(set) var heldBytes = 0
    private var entries: Deque<Entry> = []
    private var nextTicket: UInt64 = 1
    private var pace = Pace.probe
    private var failures = 0
    private var isBackingOff = false
    private let flightLimit: Int

    private static let firstBackoffMilliseconds = 20
    private static let backoffLimitMilliseconds = 2_000

    /// Reading still has to move to `offset`. Only one batch is under way until the ledger takes the first, because the
    /// ledger accepts any first batch of an unknown partition, and that must not be the second.
    package init(startingAt offset: Int64, flightLimit: Int) {
        precondition(flightLimit > 0, "at least one batch is under way")
        phase = .seeking(offset)
        committed = offset
        position = offset
        self.flightLimit = flightLimit
    }

    package var batches: Int { entries.count }
    package var batchesUnderWay: Int { entries.count { $0.isUnderWay } }
    /// The ledger could not take the first batch.
    package var isWaiting: Bool { failures > 0 }

    // MARK: Reading

    /// Reading has moved to `offset`.
    package mutating func sought(_ offset: Int64) {
        guard phase == .seeking(offset) else { return }
        phase = .running
    }

    /// What to do with a batch that covers `expectedOffset` to before `nextOffset`.
    package func admission(expectedOffset: Int64?, nextOffset: Int64) -> Admission {
        guard phase != .stopped, nextOffset > position else { return .drop }
        if let expectedOffset, expectedOffset <= position { return .take(from: position) }
        return phase == .running ? .gap : .drop
    }

    /// Reads the missing offsets.
    package mutating func gap() -> [Action] {
        guard phase == .running else { return [] }
        phase = .seeking(position)
        return [.seek(position)]
    }

    /// Takes a batch that starts at `position`. After a seek others may still arrive, and are dropped.
    package mutating func append(_ batch: StreamBatch) -> [Action] {
        guard phase != .stopped, batch.expectedOffset == position, batch.nextOffset > position else { return [] }
        entries.append(Entry(ticket: nextTicket, batch: batch))
        nextTicket += 1
        position = batch.nextOffset
        heldRecords += batch.recordCount
        heldBytes += batch.byteCount
        return handOver()
    }

    // MARK: Answers

    package mutating func answered(_ ticket: UInt64, _ outcome: BatchOutcome) -> [Action] {
        guard let index = entries.firstIndex(where: { $0.ticket == ticket }), !entries[index].isDone else { return [] }
        entries[index].isUnderWay = false
        let batch = entries[index].batch
        switch outcome {
        case .committed:
            failures = 0
            pace = .flow
            return finish(index)
        case .offsetConflict(let next):
            return conflict(index, batch, ledger: next)
        case .streamChanged(let clusterID):
            return stop(
                .otherCluster,
                "the ledger's offset of \(batch.partition) belongs to the Kafka cluster \"\(clusterID)\", and this is "
                    + "\"\(batch.clusterID)\"")
        case .tooManyPartitions(let limit):
            return stop(.tooManyPartitions, "the ledger keeps the offsets of \(limit) partitions already")
        case .invalid(let reason):
            if let halves = batch.halves { return replace(index, by: halves) }
            return stop(.refused, "offsets \(batch.firstOffset) to \(batch.lastOffset): \(reason)")
        case .unavailable(_, let retryAfterMilliseconds):
            return backOff(atLeast: retryAfterMilliseconds)
        }
    }

    /// The time of a `retry` has passed.
    package mutating func retry() -> [Action] {
        guard isBackingOff else { return [] }
        isBackingOff = false
        return handOver()
    }

    /// Stops reading and submitting.
    package mutating func stop() {
        clear()
        phase = .stopped
    }

    private mutating func conflict(_ index: Int, _ batch: StreamBatch, ledger next: Int64) -> [Action] {
        if next >= batch.nextOffset { return finish(index) }
        pace = .probe
        // The batch may have overtaken the previous one, so it is submitted again later.
        guard index == 0, entries[index].wasFirst else { return handOver() }
        // The ledger refuses the very offset that it asks for: retry ever less often.
        if next == batch.expectedOffset { return backOff(atLeast: 0) }
        return seek(to: next)
    }

    /// The size of a batch's entry shows only at the leader, which adds the reasons of the decisions.
    private mutating func replace(_ index: Int, by parts: [StreamBatch]) -> [Action] {
        entries.replaceSubrange(index...index, with: zip(nextTicket..., parts).map { Entry(ticket: $0, batch: $1) })
        nextTicket += UInt64(parts.count)
        pace = .probe
        return handOver()
    }

    private mutating func finish(_ index: Int) -> [Action] {
        entries[index].isDone = true
        while let first = entries.first, first.isDone {
            entries.removeFirst()
            heldRecords -= first.batch.recordCount
            heldBytes -= first.batch.byteCount
            committed = max(committed, first.batch.nextOffset)
        }
        return handOver()
    }

    private mutating func handOver() -> [Action] {
        guard phase != .stopped, !isBackingOff else { return [] }
        var actions: [Action] = []
        var room = (pace == .probe ? 1 : flightLimit) - batchesUnderWay
        for index in entries.indices {
            guard room > 0, pace == .flow || index == 0 else { break }
            guard !entries[index].isUnderWay, !entries[index].isDone else { continue }
            entries[index].isUnderWay = true
            entries[index].wasFirst = index == 0
            actions.append(.submit(ticket: entries[index].ticket, entries[index].batch))
            room -= 1
        }
        return actions
    }

    private mutating func backOff(atLeast milliseconds: Int) -> [Action] {
        pace = .probe
        guard !isBackingOff else { return [] }
        isBackingOff = true
        let delay = min(Self.backoffLimitMilliseconds, Self.firstBackoffMilliseconds << min(failures, 10))
        failures += 1
        return [.retry(afterMilliseconds: max(delay, milliseconds))]
    }

    private mutating func seek(to offset: Int64) -> [Action] {
        clear()
        phase = .seeking(offset)
        committed = offset
        position = offset
        return [.seek(offset)]
    }

    private mutating func stop(_ kind: StreamAlarm.Kind, _ message: String) -> [Action] {
        stop()
        return [.stop(kind, message)]
    }

    private mutating func clear() {
        entries.removeAll()
        heldRecords = 0
        heldBytes = 0
        pace = .probe
        failures = 0
        isBackingOff = false
    }
}
