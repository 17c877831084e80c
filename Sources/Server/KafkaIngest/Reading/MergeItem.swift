package import Basics
import Kafka
package import Ledger

/// A record that was read and decoded.
package struct MergeItem {
    package enum Content {
        case payment(DecodedRecord)
        case report(TopicReport)
        case letter(DeadLetter)
        /// A record that is left out, or transaction markers.
        case nothing(RecordFate)
    }

    let offset: Int64
    /// Nil for transaction markers.
    let mark: RecordMark?
    let writtenMicroseconds: Int64
    let content: Content
    let byteCount: Int
    /// The record's place among the records of other partitions, in microseconds.
    var time: Int64
    /// What the record itself says, or else when it was written. It differs from `time` where the merge doubts it.
    var ownTime: Int64
    /// The earliest events among this record and those behind it in its lane.
    var backlog = EarliestEvents()
    /// Records may be written with any time, so this is also no earlier than its partition was last at its end.
    var unreadSinceMicroseconds: Int64
    /// See `FirstRecords`.
    var isLateUpdate = false

    /// An event that is dated further ahead of its record takes its turn as if it were not.
    private static let leadMicroseconds: Int64 = 60_000_000

    /// - Parameter isLive: it was read as soon as it was written.
    package init(
        _ content: Content, offset: Int64, mark: RecordMark? = nil, writtenMicroseconds: Int64, isLive: Bool = false
    ) {
        self.offset = offset
        self.mark = mark
        self.writtenMicroseconds = writtenMicroseconds
        self.content = content
        unreadSinceMicroseconds = writtenMicroseconds
        switch content {
        case .payment(let payment):
            byteCount = payment.record.body.count
            ownTime = payment.record.occurredAtMicroseconds
            if !isLive { backlog.event = ownTime }
        case .report(let report):
            byteCount = report.record.byteCount
            ownTime = report.ownTime ?? writtenMicroseconds
            if !isLive { backlog.event = ownTime }
            if !isLive, report.ownTime == nil { backlog.undatedReport = writtenMicroseconds }
        case .letter(let letter):
            byteCount = letter.content.count
            ownTime = .min
        case .nothing:
            byteCount = 0
            ownTime = .min
        }
        time = min(ownTime, writtenMicroseconds + Self.leadMicroseconds)
    }

    var isPayment: Bool { if case .payment = content { true } else { false } }
    var report: TopicReport? { if case .report(let report) = content { report } else { nil } }
}

/// The earliest of some events of a backlog. They show whether a payment would be judged without one that it had seen live.
struct EarliestEvents: Equatable {
    /// A payment that was written so much later than it occurred comes from a producer that had fallen behind.
    private static let lateMicroseconds: Int64 = 60_000_000

    var event = Int64.max
    /// When the first outcome or label without a time of its own was written.
    var undatedReport = Int64.max

    func merged(with other: EarliestEvents) -> EarliestEvents {
        EarliestEvents(event: min(event, other.event), undatedReport: min(undatedReport, other.undatedReport))
    }

    func mayPrecede(_ payment: borrowing MergeItem) -> Bool {
        if event < payment.ownTime - TimeMerge.reportDelayMicroseconds { return true }
        // The same producer may have written the report just as late.
        return payment.writtenMicroseconds - payment.ownTime > Self.lateMicroseconds
            && undatedReport < payment.writtenMicroseconds + Self.lateMicroseconds
    }
}
