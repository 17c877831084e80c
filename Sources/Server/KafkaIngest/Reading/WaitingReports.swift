import DequeModule
package import Kafka
package import Ledger

/// An outcome or a label from a topic, with the record for its dead letter.
package final class TopicReport: Sendable {
    let reading: RecordReading
    package let record: KafkaReceivedRecord

    /// Nil if it can't share a batch with payments.
    let proposal: ProposedReport?

    package init(_ reading: RecordReading, record: KafkaReceivedRecord, proposal: ProposedReport? = nil) {
        self.proposal = proposal
        self.reading = reading
        self.record = record
    }

    /// Nil if it has only the time of its record.
    var ownTime: Int64? {
        switch reading {
        case .outcome(_, _, let time): time
        case .label(let label, _):
            label.labelledAtMicroseconds / 1_000 == record.timestampMilliseconds ? nil : label.labelledAtMicroseconds
        case .payment, .skipped, .fault: nil
        }
    }
}

/// Decides when the outcomes and labels that their batch has not settled are tried, and when they are given up. Without I/O
/// and clock.
///
/// The ledger has their offsets: see `StreamWaits`. A report whose payment is unknown is tried again, ever less often. It
/// is given up when it has waited its time and the ledger has the payments that were written during that time, so a
/// backlog of payments costs no report. If too many wait, the oldest are given up early, and reading goes on.
package struct WaitingReports {
    package struct Ending {
        package let lane: Int
        package let report: TopicReport
        /// Nil if it has taken effect.
        package let fault: RecordFault?
        var isRepeated = false
    }

    private struct Entry {
        let lane: Int
        let report: TopicReport
        let time: Int64
        let writtenMicroseconds: Int64
        let sinceMilliseconds: Int64
        var dueMilliseconds: Int64 = 0
        /// The fault of the last attempt.
        var fault: RecordFault?
        var isLastAttempt = false
        /// It was removed during its attempt.
        var isVoid = false
    }

    private static let reportsPerAttempt = 500
    private static let retryMilliseconds: ClosedRange<Int64> = 100...5_000

    private let timeoutMilliseconds: Int64
    private let recordLimit: Int
    private let byteLimit: Int
    private var untried: Deque<Entry> = []
    private var untriedBytes = 0
    /// Oldest first.
    private var postponed: [Entry] = []
    private var attempt: [Entry] = []
    private var nextRetryMilliseconds = Int64.min
    /// Set while the ledger takes no reports.
    private var restUntilMilliseconds: Int64?

    package init(timeoutMilliseconds: Int, recordLimit: Int, byteLimit: Int) {
        self.timeoutMilliseconds = Int64(timeoutMilliseconds)
        self.recordLimit = recordLimit
        self.byteLimit = byteLimit
    }

    package var hasRoom: Bool { untried.count < recordLimit && untriedBytes < byteLimit }

    /// The last attempt has failed.
    package var isFailing: Bool { restUntilMilliseconds != nil }

    /// See `TimeMerge.Limits`. Payments don't wait for attempts that fail.
    package var untriedTime: Int64? {
        restUntilMilliseconds == nil ? (attempt.first { $0.fault == nil } ?? untried.first)?.time : nil
    }

    package mutating func add(_ items: [(lane: Int, item: MergeItem)], nowMilliseconds now: Int64) {
        for (lane, item) in items.sorted(by: { $0.item.time < $1.item.time }) {
            guard let report = item.report else { continue }
            untried.append(
                Entry(
                    lane: lane, report: report, time: item.time, writtenMicroseconds: item.writtenMicroseconds,
                    sinceMilliseconds: now))
            untriedBytes += item.byteCount
        }
    }

    /// Forgets the reports that don't wait in the ledger, by these offsets of each lane.
    package mutating func keep(_ waiting: [Set<Int64>]) {
        func isGone(_ entry: Entry) -> Bool { !waiting[entry.lane].contains(entry.report.record.offset) }
        untried.removeAll(where: isGone)
        untriedBytes = Self.bytes(of: untried)
        postponed.removeAll(where: isGone)
        for index in attempt.indices where isGone(attempt[index]) { attempt[index].isVoid = true }
    }

    /// Nil if none is due or an attempt is under way. `finishAttempt` or `failAttempt` must follow.
    package mutating func beginAttempt(
        nowMilliseconds now: Int64, paymentsStoredThrough: @autoclosure () -> Int64
    ) -> [RecordReading]? {
        guard attempt.isEmpty, now >= restUntilMilliseconds ?? now else { return nil }
        if now >= nextRetryMilliseconds, !postponed.isEmpty { takeDue(now, paymentsStoredThrough()) }
        while attempt.count < Self.reportsPerAttempt, let entry = untried.popFirst() {
            untriedBytes -= entry.report.record.byteCount
            attempt.append(entry)
        }
        return attempt.isEmpty ? nil : attempt.map(\.report.reading)
    }

    /// Leaves half of the attempt to untried reports.
    private mutating func takeDue(_ now: Int64, _ storedThrough: Int64) {
        let limit = Self.reportsPerAttempt / 2
        for var entry in exchange(&postponed, with: []) {
            guard entry.dueMilliseconds <= now, attempt.count < limit else {
                postponed.append(entry)
                continue
            }
            entry.isLastAttempt =
                now - entry.sinceMilliseconds >= timeoutMilliseconds
                && storedThrough >= entry.writtenMicroseconds + 1_000 * timeoutMilliseconds
            attempt.append(entry)
        }
        if attempt.count < limit { nextRetryMilliseconds = now + Self.retryMilliseconds.lowerBound }
    }

    package mutating func finishAttempt(_ results: [TopicReportResult], nowMilliseconds now: Int64) -> [Ending] {
        precondition(results.count == attempt.count, "one result for each report")
        restUntilMilliseconds = nil
        var endings: [Ending] = []
        let count = postponed.count
        for (var entry, result) in zip(exchange(&attempt, with: []), results) where !entry.isVoid {
            switch result {
            case .applied, .repeated:
                endings.append(
                    Ending(lane: entry.lane, report: entry.report, fault: nil, isRepeated: result == .repeated))
            case .postponed(let fault) where !entry.isLastAttempt:
                let pause = max(now - entry.sinceMilliseconds, Self.retryMilliseconds.lowerBound)
                entry.dueMilliseconds = now + min(pause, Self.retryMilliseconds.upperBound)
                entry.fault = fault
                postponed.append(entry)
            case .postponed(let fault), .refused(let fault):
                endings.append(Ending(lane: entry.lane, report: entry.report, fault: fault))
            }
        }
        return postponed.count > count ? endings + makeRoom() : endings
    }

    /// The ledger has not answered. The same reports are tried again after a second.
    package mutating func failAttempt(nowMilliseconds now: Int64) {
        let entries = exchange(&attempt, with: []).filter { !$0.isVoid }
        untried.prepend(contentsOf: entries)
        untriedBytes += Self.bytes(of: entries)
        restUntilMilliseconds = now + 1_000
    }

    private mutating func makeRoom() -> [Ending] {
        postponed.sort { $0.sinceMilliseconds < $1.sinceMilliseconds }
        var bytes = Self.bytes(of: postponed)
        var endings: [Ending] = []
        for entry in postponed {
            guard postponed.count - endings.count > recordLimit || bytes > byteLimit else { break }
            bytes -= entry.report.record.byteCount
            let fault = entry.fault.map {
                RecordFault($0.code, "\($0.detail), and more records wait than kafka.held_records or held_bytes allow")
            }
            endings.append(Ending(lane: entry.lane, report: entry.report, fault: fault))
        }
        postponed.removeFirst(endings.count)
        return endings
    }

    private static func bytes(of entries: some Sequence<Entry>) -> Int {
        entries.reduce(0) { $0 + $1.report.record.byteCount }
    }
}
