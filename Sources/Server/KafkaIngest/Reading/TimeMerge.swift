import Basics
import Kafka
package import Ledger

/// Makes batches of the records of all partitions, in the order of time. Without I/O and clock.
///
/// A counter's window ends at the payment's own time. If a backlog were judged partition by partition, a payment would
/// miss the earlier ones in all unread partitions. So the merge always takes the earliest of the partitions' next records.
/// It waits for a partition that has unread records at the brokers, but not for one that is at its end, so live traffic
/// is never delayed. It gives up a partition that has stopped or delivers nothing for too long, and marks its batches as
/// out of order until that one is back. It also marks a batch with a payment that overtakes an earlier event, which happens
/// when records with a wrong time hold that event up.
///
/// Outcomes and labels, here called reports, have their places among a batch's payments, because counters read them too.
/// A report that the batch can't carry or settle takes effect after it. Then nothing is taken that is over a second later,
/// until that report has been tried. The outcome in an update of a payment takes effect before its batch, so it shares
/// none with a payment that is over a second earlier.
package struct TimeMerge {
    package struct Limits {
        package var records: Int
        package var bytes = 1 << 20
        /// The time of the earliest report that earlier batches have and that has not been tried.
        package var untriedReportTime: Int64?
        package var takesReports = true
        /// False leaves all reports to `WaitingReports`.
        package var carriesReports = true

        package init(records: Int) { self.records = records }
    }

    package struct Batch {
        package let group: ProposedGroup
        /// The lane of each of the group's origins.
        package let lanes: [Int]
        /// The time of the earliest report that it does not carry.
        package let firstReportTime: Int64?
    }

    static let reportDelayMicroseconds: Int64 = 1_000_000

    package var lanes: [MergeLane]
    /// The partitions of a topic are unknown.
    package var lacksPartitions = false
    private let timeoutMilliseconds: Int64
    private var paymentsHeldSinceMilliseconds: Int64?
    /// Topics without payments are so far behind that they come last, until they have caught up.
    private var defersReports = false

    package init(_ lanes: [MergeLane], timeoutMilliseconds: Int) {
        self.lanes = lanes
        self.timeoutMilliseconds = Int64(timeoutMilliseconds)
    }

    package var unsentCount: Int { lanes.reduce(0) { $0 + $1.unsentCount } }

    /// Whether payments would now be taken without the records of some partition.
    package func isOutOfOrder(nowMilliseconds now: Int64) -> Bool {
        lacksPartitions || defersReports || lanes.contains { $0.isBlind && !isAwaited($0, now) }
    }

    /// Nil if there is nothing to take, or the merge has to wait.
    package mutating func nextBatch(_ limits: Limits, nowMilliseconds now: Int64) -> Batch? {
        var draft = BatchDraft(laneCount: lanes.count, limits)
        for index in lanes.indices {
            while lanes[index].hasUnsentEndings, !draft.isFull { draft.takeEnding(of: &lanes[index], index) }
        }
        updateTimers(now)
        let isOutOfOrder = isOutOfOrder(nowMilliseconds: now)
        if !lanes.contains(where: { isAwaited($0, now) }) { interleave(into: &draft, limits) }
        if !draft.records.isEmpty { paymentsHeldSinceMilliseconds = nil }
        return draft.batch(lanes, isOutOfOrder: isOutOfOrder || draft.overtakes)
    }

    private mutating func interleave(into draft: inout BatchDraft, _ limits: Limits) {
        var times = lanes.map(turn)
        var unsent = lanes.map(\.unsentEvents)
        while !draft.isFull, let index = Self.earliest(times) {
            let reportTime = min(limits.untriedReportTime ?? .max, draft.firstReportTime ?? .max)
            let item = lanes[index].next
            let mustFollowReport =
                !defersReports && item.time > .min && times[index] - Self.reportDelayMicroseconds > reportTime
            switch item.content {
            case .payment where mustFollowReport: return
            case .payment
            where item.isLateUpdate && times[index] - Self.reportDelayMicroseconds > draft.firstPaymentTime:
                return
            case .report where !limits.takesReports: return
            case .report(let report) where mustFollowReport && draft.proposal(of: report) != nil: return
            default: draft.takeItem(of: &lanes[index], index)
            }
            if item.isPayment, !draft.overtakes {
                draft.overtakes = unsent.indices.contains { $0 != index && unsent[$0].mayPrecede(item) }
            }
            // The next batch decides whether to wait for it.
            if lanes[index].isStarving || lanes[index].isBlind { return }
            times[index] = turn(of: lanes[index])
            unsent[index] = lanes[index].unsentEvents
        }
    }

    /// The largest number if it has no record.
    private func turn(of lane: MergeLane) -> Int64 {
        guard let time = lane.nextTime else { return .max }
        return defersReports && !lane.holdsPayments ? .max - 1 : time
    }

    private static func earliest(_ times: [Int64]) -> Int? {
        guard let time = times.min(), time < .max else { return nil }
        return times.firstIndex(of: time)
    }

    // MARK: Waiting

    private func isAwaited(_ lane: MergeLane, _ now: Int64) -> Bool {
        lane.isStarving && (lane.holdsPayments || !defersReports) && !hasExpired(lane.awaitedSinceMilliseconds, now)
    }

    private func hasExpired(_ since: Int64?, _ now: Int64) -> Bool { since ?? now <= now - timeoutMilliseconds }

    private mutating func updateTimers(_ now: Int64) {
        let hasRecords = unsentCount > 0
        for index in lanes.indices {
            if lanes[index].isStarving {
                if hasRecords { lanes[index].awaitedSinceMilliseconds = lanes[index].awaitedSinceMilliseconds ?? now }
            } else if lanes[index].phase == .reading {
                lanes[index].awaitedSinceMilliseconds = nil
            }
        }
        let hasReports = lanes.contains { !$0.holdsPayments && ($0.unsentCount > 0 || $0.isStarving) }
        let hasPayments = lanes.contains { $0.holdsPayments && $0.unsentCount > 0 }
        paymentsHeldSinceMilliseconds = hasReports && hasPayments ? paymentsHeldSinceMilliseconds ?? now : nil
        defersReports = hasReports && (defersReports || hasExpired(paymentsHeldSinceMilliseconds, now))
        // Reports are back in line when one is no earlier than the next payment.
        if defersReports, !lanes.contains(where: \.isStarving),
            let first = Self.earliest(lanes.map { $0.nextTime ?? .max }),
            lanes[first].next.isPayment
        {
            defersReports = false
        }
    }

    /// After a time in which no batch was wanted, which is no partition's fault.
    package mutating func restartTimers() {
        paymentsHeldSinceMilliseconds = nil
        for index in lanes.indices where lanes[index].awaitedSinceMilliseconds != .min {
            lanes[index].awaitedSinceMilliseconds = nil
        }
    }

    /// The ledger has all payments that were written until then.
    func paymentsStoredThrough(nowMicroseconds now: Int64) -> Int64 {
        lanes.filter(\.holdsPayments).map { $0.items.isEmpty && !$0.isBlind ? now : $0.storedThroughMicroseconds }.min()
            ?? now
    }
}
